// Between steps, the time and random numbers repeat in every replay.

import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { Actor, ActorSystem, type Message, type UnobservedFailure } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { checkHistories, ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live, newWorld, outcomeOf } from "../jobs.ts";
import { heavyTest } from "../../../support/long.ts";

const START = Date.parse("2027-03-10T10:17:23Z");
const DAY = 86_400_000;

const read = () => [Date.now(), Math.random(), Math.random(), crypto.randomUUID(), crypto.randomUUID()].join(" ");
const textsOf = (failures: readonly UnobservedFailure[]) => failures.map(({ error }) => `${error}`);
const worldOfToday = () => ({ store: new AuditedStore(), clock: new ManualClock(START) });

heavyTest(
  "time and random values replay identically after a kill at any commit",
  async () => {
    const Orders = workflow<number, number>("order");
    let seen = new Map<string, Set<string>>();
    await killEverywhere(
      {
        before: () => seen = new Map(),
        run: async (entities) => {
          entities.host(Orders, async (round, { again, sleep, sleepUntil, step }) => {
            const note = (name: string, value: string) =>
              step(name, () => void seen.set(round + name, (seen.get(round + name) ?? new Set()).add(value)));
            const [first, began] = [read(), Date.now()];
            // No command follows this read.
            const late = sleep(500).then(read);
            await note("first", first);
            await sleepUntil(Date.now() + 1_000 + Math.random() * 1_000);
            await Promise.all([note("first", first), note("late", await late)]);
            await note("late", await late);
            return round === 0 ? await again(1) : Date.now() - began;
          });
          await entities.at(Orders, "1").start(0);
          const ms = await entities.at(Orders, "1").result();
          assert(ms >= 1_000 && ms < 10_000, `${ms} ms`);
        },
        after: () => {
          assertEquals([...seen.values()].map(({ size }) => size), [1, 1, 1, 1]);
          const drawn = [...seen.values()].flatMap(([text]) => text!.split(" ").slice(1));
          assertEquals(new Set(drawn).size, 16, "each moment and each round has values of its own");
        },
      },
      { downtime: 700 },
    );
  },
);

test("a deadline that is computed from the clock is met, and nothing is reported", async () => {
  const failures: UnobservedFailure[] = [];
  const code: Code = async (_, { sleep, sleepUntil, receive }) => {
    await sleepUntil(Date.now() + 1_000);
    const first = Date.now();
    await sleep(8_000 - Date.now() % 8_000);
    const second = Date.now();
    await receive("note", { timeout: second + 500 - Date.now() });
    return [first, second, Date.now()];
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(20_000);
    assertEquals([await job.result(), failures], [[2_500, 8_000, 8_500], []]);
  }, { clock: new ManualClock(1_500), failures });
});

test("code after a message and after a cancel gets its own time and random values, which replay identically", async () => {
  const seen = new Set<string>();
  const code: Code = async (_, { receive, shield, step, sleep }) => {
    await receive("note");
    seen.add(read());
    await sleep(DAY).catch(() => seen.add(read()));
    for (const name of ["a", "b"]) await shield(() => step(name, () => {}));
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await job.send({ type: "note", text: "" });
    await clock.advance(10);
    await job.cancel();
    await clock.advance(10);
    assertEquals([...seen].map((text) => text.split(" ")[0]), ["10", "20"]);
  });
});

test("new Date() and Date() replay identically and instances remain real Dates", async () => {
  const outside = new Date(5);
  const code: Code = async (_, { sleep }) => {
    class Stamp extends Date {}
    const [date, text, stamp] = [new Date(), Date(), new Stamp()];
    await sleep(DAY);
    return {
      times: [+date, Date.parse(text), +stamp, +new Date(), +new Date(7), +new Date(NaN) || 0, Date.UTC(1970, 0, 2)],
      checks: [date instanceof Date, outside instanceof Date, outside.constructor === Date, stamp instanceof Stamp],
      name: Date.name,
    };
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(DAY);
    const times = [START, START, START, START + DAY, 7, 0, DAY];
    assertEquals(await job.result(), { times, checks: [true, true, true, true], name: "Date" });
  }, worldOfToday());
});

test("Temporal.Now replays identically on runtimes that have it", async () => {
  if (!("Temporal" in globalThis)) return;
  const code: Code = async (_, { sleep }) => {
    const { Now } = Temporal;
    const texts = [Now.instant(), Now.plainDateISO("Pacific/Kiritimati"), Now.plainTimeISO("UTC")].map(String);
    await sleep(DAY);
    return [...texts, typeof Temporal.Now.timeZoneId()];
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(DAY);
    assertEquals(await job.result(), ["2027-03-10T10:17:23Z", "2027-03-11", "10:17:23", "string"]);
  }, worldOfToday());
});

test("steps, and actors that a workflow wakes, get native time and random values and consume no recorded ones", async () => {
  const others: { now: number; id: string }[] = [];
  const look = () => void others.push({ now: Date.now(), id: crypto.randomUUID() });
  class Logger extends Actor<Message & { type: "log" }> {
    log = look;
  }
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  const logger = system.spawn(() => new Logger());
  const ids = new Set<string>();
  entities.host(Jobs, async (_, { step }) => {
    if (ids.size === 0) logger.trySend({ type: "log" });
    for (let n = 0; n < 10; n++) await Promise.resolve();
    ids.add(crypto.randomUUID());
    await step("look", look);
  });
  await at(entities).start(1);
  await at(entities).result();
  assertEquals(ids.size, 1);
  assertEquals(others.map(({ now, id }) => now > DAY && !ids.has(id)), [true, true]);
});

test("time and random reads added to already replayed code get the original time, and are stored before the next step", async () => {
  const world = newWorld();
  const fail = () => Promise.reject(new Error("down"));
  await live(
    async (_, { sleep, step }) => {
      await sleep(1_000);
      await step("pay", fail);
    },
    (job, clock) => job.start(1).then(() => clock.advance(5_000)),
    world,
  );
  const seen = new Set<string>();
  const code: Code = async (_, { sleep, step }) => {
    const first = read();
    await sleep(1_000);
    const second = read();
    await step("pay", () => (seen.add(first).add(second), fail()));
  };
  for (const _ of [1, 2, 3]) await live(code, (_, clock) => clock.advance(5_000), world);
  assertEquals([...seen].map((text) => text.split(" ")[0]), ["0", "1000"]);
  assertEquals(await checkHistories(world.store, Jobs, code), []);
});

test("a fork replays time and random values before the fork point, and gets new ones after it", async () => {
  const code: Code = async (_, { step }) => {
    const first = read();
    await step("a", () => {});
    await step("b", () => {});
    return [first, read()];
  };
  await live(code, async (job, _, entities) => {
    await job.start(1);
    const [first, last] = await job.result() as string[];
    await job.fork("b", { from: "b" });
    const forked = await at(entities, "b").result() as string[];
    assertEquals(forked[0], first);
    assertNotEquals(forked[1], last);
  });
});

test("the speculative replay of a return with pending steps gets the same random values as the real run", async () => {
  const ids = new Set<string>();
  await live(async (_, { step, sleep }) => {
    await step("a", () => {});
    ids.add(crypto.randomUUID());
    await Promise.race([step("never", () => new Promise(() => {})), sleep(1)]);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await job.result();
    assertEquals(ids.size, 1);
    await job.terminate();
  }, { store: new MemoryStore({ forgets: false }) });
});

test("a workflow that busy-waits on Date.now() terminates, and its time does not go back afterwards", async () => {
  const outcome = await outcomeOf(async (_, { step }) => {
    const began = Date.now();
    while (Date.now() < began + 2);
    await step("a", () => {});
    return Date.now() - began;
  });
  assertEquals(outcome, "done: 2");
});

test("Math.random() in a workflow is uniform, and its seeded sequence is stable across releases", async () => {
  const { random } = Math;
  Math.random = () => 0.25;
  try {
    await live(() => Promise.resolve(Array.from({ length: 10_000 }, () => Math.random())), async (job) => {
      await job.start(1);
      const numbers = await job.result() as number[];
      assertEquals(numbers.slice(0, 3), [0.25, 0.5240267971488494, 0.26407467971994625]);
      const tenths = Map.groupBy(numbers, (number) => Math.floor(number * 10));
      assertEquals([...tenths.values()].map(({ length }) => Math.abs(length - 1_000) < 100), Array(10).fill(true));
    });
  } finally {
    Math.random = random;
  }
});

test("a sleep whose deadline moves later on replay is reported once per kind", async () => {
  const failures: UnobservedFailure[] = [];
  const world = newWorld();
  await live((_, { sleepUntil }) => sleepUntil(world.clock.now() + 1_000), async (job, clock, entities) => {
    await Promise.all([job.start(1), at(entities, "b").start(1)]);
    await clock.advance(999);
    assertEquals(failures, []);
    await clock.advance(5_000);
    assertEquals((await job.status()).kind, "running");
  }, { ...world, failures });
  assertEquals(failures.length, 1);
  assertMatch(textsOf(failures)[0]!, /"sleep" has reached its deadline.* may never end/);
});

test("sleepUntil() with Unix seconds holds a workflow until the code is fixed", async () => {
  const seconds = (START + DAY) / 1_000;
  const sleeping = (until: number): Code => (_, { sleepUntil }) => sleepUntil(until);
  const statusOf = (until: number, world = worldOfToday()) =>
    live(sleeping(until), async (job, clock) => {
      await job.start(1);
      await clock.advance(1_000);
      return await job.status();
    }, world);
  const world = worldOfToday();
  const { kind, error } = await statusOf(seconds, world);
  assertEquals(kind, "held");
  assertMatch(error!, /sleepUntil\(1804760243\).*seconds/);
  assertEquals((await statusOf(seconds * 1_000, world)).until, START + DAY);
  assertEquals((await statusOf(START - 9 * 365 * DAY)).kind, "done");
});

test("random bytes between steps are reported, but not those of a step", async () => {
  const draw = () => void crypto.getRandomValues(new Uint8Array(4));
  const reportsOf = async (code: Code) => {
    const failures: UnobservedFailure[] = [];
    await live(code, (job) => job.start(1).then(() => job.result()), { failures });
    return textsOf(failures).map((text) => /getRandomValues.*into a step/.test(text));
  };
  assertEquals(await reportsOf((_, { step }) => (draw(), step("a", () => {}))), [true]);
  assertEquals(await reportsOf((_, { step }) => step("a", draw)), []);
});

test("a deployment is reported only if it changes how many random values a workflow draws at one point", async () => {
  for (const draw of [() => Math.random(), () => crypto.randomUUID()]) {
    for (const count of [1, 2, 3]) {
      const drawing = (length: number): Code => async (_, { receive, step }) => {
        await step("first", () => {});
        Array.from({ length }, () => draw());
        await receive("note");
      };
      const failures: UnobservedFailure[] = [];
      const world = { ...worldOfToday(), failures };
      await live(drawing(2), (job, clock) => job.start(1).then(() => clock.advance(10)), world);
      await live(drawing(count), (job) => job.send({ type: "note", text: "" }).then(() => job.result()), world);
      assertEquals(textsOf(failures).map((text) => text.includes("more or less often")), count === 2 ? [] : [true]);
    }
  }
});

test("a wait that new code shortens keeps its deadline, and is reported once for its kind", async () => {
  const waits: Record<string, (ms: number) => Code> = {
    "sleep": (ms) => (_, { sleep }) => sleep(ms),
    "sleepUntil": (ms) => (_, { sleepUntil }) => sleepUntil(START + ms),
    "receive": (ms) => (_, { receive }) => receive("note", { timeout: ms }),
    "the rest of a time": (ms) => async (_, { receive, sleep }) => {
      const end = Date.now() + ms;
      await sleep(10);
      await receive("note", { timeout: end - Date.now() });
    },
  };
  for (const [name, code] of Object.entries(waits)) {
    for (const [ms, count] of [[1_000, 1], [DAY, 0]] as const) {
      const failures: UnobservedFailure[] = [];
      const world = { ...worldOfToday(), failures };
      await live(code(DAY), async (job, clock, entities) => {
        await Promise.all([job.start(1), at(entities, "b").start(1)]);
        await clock.advance(100);
      }, world);
      await live(code(ms), async (job, clock) => {
        await clock.advance(DAY / 2);
        await job.retry();
        assertEquals((await job.status()).kind, "running", name);
        await clock.advance(DAY);
        assertEquals((await job.status()).kind, "done", name);
      }, world);
      assertEquals(textsOf(failures).map((text) => /never shortened/.test(text)), Array(count).fill(true), name);
    }
  }
});
