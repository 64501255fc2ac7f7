import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { MemoryStore, type StepContext } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { at, type Code, delay, hang, live, liveAndDie, newWorld } from "./jobs.ts";

/** What a promise rejects with, the test looks at later. */
function isSeenBelow(): void {}

test("a completed step is not repeated after a bug in the following code is fixed", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const charged: string[] = [];
  const charge = ({ idempotencyKey }: StepContext) => void charged.push(idempotencyKey);
  for (const mistake of [() => JSON.parse("oops"), () => new Promise((resolve) => setTimeout(resolve, 1))]) {
    charged.length = 0;
    const key = `${mistake}`;
    await live(async (_, { step }) => {
      await step("charge", charge);
      await mistake();
      await step("ship", () => {});
    }, async (_, clock, entities) => {
      await at(entities, key).start(1);
      await clock.advance(1_000);
      await new Promise((resolve) => setTimeout(resolve, 2));
      assertEquals((await at(entities, key).status()).kind, "held");
    }, world);
    // Nobody has to start it: the next process goes on with it.
    await live(async (_, { step }) => {
      await step("charge", charge);
      return await step("ship", () => "shipped");
    }, async (_, clock, entities) => {
      await clock.advance(1_000);
      assertEquals((await at(entities, key).status()).kind, "done");
      assertEquals(await at(entities, key).result(), "shipped");
    }, world);
    assertEquals(charged.length, 1);
  }
});

test("completed undos and exhausted steps are not repeated after a restart", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const calls: string[] = [];
  let isDown = true;
  const call = (what: string) => () => {
    calls.push(what);
    if (isDown && what === "-a") throw new Error("503");
    if (what === "c") throw new Error("No answer");
  };
  const code: Code = async (_, { step }) => {
    await step("a", call("a"), { undo: call("-a") });
    await step("b", call("b"), { undo: call("-b") });
    await step("c", call("c"), { undo: call("-c"), tries: 1 });
  };
  const later = async (job: ReturnType<typeof at>, clock: ManualClock) => {
    if ((await job.status()).kind === "none") await job.start(1);
    await clock.advance(500);
    return calls.splice(0);
  };
  assertEquals(await live(code, later, world), ["a", "b", "c", "-c", "-b", "-a"]);
  await world.clock.advance(60_000);
  assertEquals(await live(code, later, world), ["-a"]);
  await world.clock.advance(60_000);
  isDown = false;
  assertEquals(await live(code, later, world), ["-a"]);
  assertEquals(await live(code, later, world), []);
});

test("an exhausted step whose undo still fails is not retried after a restart", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const calls: string[] = [];
  const call = (what: string) => () => {
    calls.push(what);
    throw new Error("503");
  };
  const code: Code = (_, { step }) => step("a", call("a"), { undo: call("-a"), tries: 1 });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(500);
  }, world);
  await live(code, (_, clock) => clock.advance(500), world);
  assertEquals(calls, ["a", "-a", "-a"]);
});

test("steps that finish together are not repeated if the workflow throws after the first of them", async () => {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  const done: string[] = [];
  const code = (mistake: () => void): Code => async (_, { step }) => {
    const one = step("one", () => void done.push("one")).then(mistake);
    await Promise.all([one, step("two", () => void done.push("two")), step("three", () => void done.push("three"))]);
  };
  await live(code(() => JSON.parse("oops")), async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    assertEquals((await job.status()).kind, "held");
  }, world);
  await live(code(() => {}), (job) => job.result(), world);
  assertEquals(done, ["one", "two", "three"]);
});

test("a process that was stopped in the middle of a step, and was replaced meanwhile, does nothing more", async () => {
  const store = new AuditedStore();
  const answers: ((value: string) => void)[] = [];
  const world: string[] = [];
  const code: Code = async (_, { step }) => {
    const receipt = await step("charge", () => new Promise<string>((resolve) => answers.push(resolve)));
    return await step("ship", () => `shipped for ${receipt} ${world.push("shipped")}`);
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    const result = job.result();
    result.catch(isSeenBelow);
    await live(code, async (second, clock) => {
      await clock.advance(1_000);
      answers[1]!("9 cents");
      assertEquals(await second.result(), "shipped for 9 cents 1");
    }, { store });
    answers[0]!("another receipt");
    await clock.advance(100_000);
    await assertRejects(() => result);
  }, { store });
  assertEquals(world, ["shipped"]);
});

test("a step that keeps killing its process holds its own workflow, and no other", async () => {
  for (const killsAfterMs of [0, 30_000]) {
    const world = newWorld();
    const keys = ["before", "killer", "after"];
    let [killedAt, now] = [Infinity, () => 0];
    const code: Code = (_, { step, key }) =>
      step("work", () => {
        if (key === "killer") killedAt = now() + killsAfterMs;
        return hang();
      });
    let kinds: string[] = [];
    for (let lives = 0; !kinds.includes("held"); lives++) {
      assert(lives < 12);
      await liveAndDie(code, async (_, clock, entities) => {
        [killedAt, now] = [Infinity, () => clock.now()];
        for (const key of keys) await at(entities, key).start(1);
        await clock.settle();
        kinds = await Promise.all(keys.map(async (key) => (await at(entities, key).status()).kind));
        // The others end at last, or the killer would have to wait for ever longer.
        while (!kinds.includes("held") && clock.now() < killedAt) {
          await clock.advance(killedAt === Infinity ? 20_000 : killedAt - clock.now());
        }
      }, world);
    }
    assertEquals(kinds, ["running", "held", "running"]);
    await live((_, { step }) => step("work", () => "mended"), async (_, clock, entities) => {
      await clock.advance(1_000);
      assertStringIncludes((await at(entities, "killer").status()).error!, 'while "work" was running');
      await at(entities, "killer").retry();
      assertEquals(await at(entities, "killer").result(), "mended");
    }, world);
  }
});

test("clean restarts do not count as crashes of a long step", async () => {
  const world = newWorld();
  for (let life = 0; life < 12; life++) {
    await live((_, { step }) => step("work", hang), async (job, clock) => {
      await job.start(1);
      await clock.settle();
      assertEquals((await job.status()).kind, "running");
    }, world);
  }
});

test("close() waits for running steps as long as it is told to, and begins no others", async () => {
  for (const [timeout, expected] of [[5_000, ["a", "b"]], [500, ["a", "a", "b"]]] as const) {
    const world = newWorld();
    const begun: string[] = [];
    const code: Code = async (_, { step }) => {
      for (const name of ["a", "b"]) await step(name, () => (begun.push(name), delay(world.clock, 1_000)));
    };
    await live(code, async (job, clock, entities) => {
      await job.start(1);
      await clock.settle();
      const closedAt = entities.close({ timeout }).then(() => clock.now());
      await clock.advance(10_000);
      assertEquals([await closedAt, begun], [Math.min(timeout, 1_000), ["a"]]);
    }, world);
    await live(code, (_, clock) => clock.advance(10_000), world);
    assertEquals(begun, [...expected]);
  }
});
