// Bad input, steps that misbehave, and processes that lose the store: what becomes of the workflow, and of what it did.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { MemoryStore, type StepContext } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../faulty_store.ts";
import { at, type Code, Counters, hang, Jobs, live, type Note } from "./jobs.ts";
import { engineOf } from "../engines.ts";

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
  assertEquals(await live(code, later, world), ["-a"]);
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

test("a message that arrives just before a kill is received after the restart", async () => {
  let text: unknown;
  await killEverywhere({
    run: async (entities) => {
      entities.host(Jobs, async (_, { receive, sleep }) => {
        // It waits for two things, and one of them comes.
        const [note] = await Promise.race([Promise.all([receive("note")]), sleep(1e12).then(() => [undefined])]);
        return note?.text;
      });
      await at(entities).start(1);
      await at(entities).send({ type: "note", text: "hello" }).catch(isSeenBelow);
      text = await at(entities).result();
    },
    after: () => assertEquals(text, "hello"),
  });
});

test("a message that misses a receive() timeout during downtime is kept for the next receive()", async () => {
  const code: Code = async (_, { receive }) => {
    const first = await receive("note", { timeout: 1_000 });
    return [first?.text ?? "nothing", (await receive("note")).text];
  };
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
  }, world);
  await world.clock.advance(10_000);
  await live(code, async (job) => {
    await job.send({ type: "note", text: "late" });
    assertEquals(await job.result(), ["nothing", "late"]);
  }, world);
});

test("the end of a sleep is committed with the next step's start, so a sleep and a step take two turns", async () => {
  const store = new FaultyStore(new MemoryStore({ forgets: false }));
  const code: Code = async (_, { sleep, step }) => {
    await sleep(86_400_000);
    return await step("a", () => "done");
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    let turns = 0;
    store.fault = (batch) => void (turns += batch.turns);
    await clock.advance(86_400_000);
    assertEquals([await job.result(), turns], ["done", 2]);
  }, { store });
});

test("a workflow that fails after waking emits one held event, whatever other timers fire", async () => {
  const clock = new ManualClock();
  const code: Code = async (isBroken, { sleep, step }) => {
    await sleep(1_000);
    if (isBroken) JSON.parse("oops");
    for (let n = 0; n < 10; n++) await sleep(1_000);
    await step("last", () => {});
  };
  await live(code, async (job, clock, entities) => {
    const events = entities.events.getReader();
    await job.start(true);
    await at(entities, "b").start(false);
    await clock.advance(20_000);
    assertEquals([(await job.status()).kind, (await at(entities, "b").status()).kind], ["held", "done"]);
    let held = 0;
    for (let isOver = false; !isOver;) {
      const next = events.read().then(({ value }) => value);
      const event = await Promise.race([next, clock.settle().then(() => undefined)]);
      if (event?.kind === "held") held++;
      isOver = event === undefined;
    }
    events.releaseLock();
    assertEquals(held, 1);
  }, { clock });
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

test("a message and a cancel may come at any moment while a step ends", async () => {
  const seen: string[] = [];
  const code: Code = async (turns, { step, receive, key }) => {
    const note = receive("note");
    await step("a", () => void others(turns as number, key), { undo: () => void seen.push("-a") });
    await step("b", () => void seen.push("b"));
    return (await note).text;
  };
  let others: (turns: number, key: string) => Promise<void>;
  await live(code, async (_, __, entities) => {
    for (let turns = 0; turns < 40; turns++) {
      others = async (turns, key) => {
        for (let turn = 0; turn < turns; turn++) await undefined;
        await at(entities, key).send({ type: "note", text: "hello" });
      };
      await at(entities, `${turns}`).start(turns);
      assertEquals([await at(entities, `${turns}`).result(), seen.splice(0)], ["hello", ["b"]]);
      others = async (turns, key) => {
        for (let turn = 0; turn < turns; turn++) await undefined;
        await at(entities, key).cancel("No");
      };
      await at(entities, `-${turns}`).start(turns);
      await assertRejects(() => at(entities, `-${turns}`).result(), Rejection, "No");
      // Where it came too late for that, "b" was under way, and has no undo.
      assert(["-a", "b,-a"].includes(`${seen.splice(0)}`));
    }
  });
});

test("cancel() undoes the steps of a workflow that is held by a bug in its code", async () => {
  const world: string[] = [];
  await live(async (_, { step }) => {
    await step("charge", () => void world.push("charged"), { undo: () => void world.push("refunded") });
    throw new TypeError("A bug");
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    assertEquals((await job.status()).error, "its code has failed: A bug");
    await job.cancel("We call the customer");
    await assertRejects(() => job.result(), Rejection, "We call the customer");
  });
  assertEquals(world, ["charged", "refunded"]);
});

test("skip() resolves a step whose result is too large, and an undo that is rejected", async () => {
  const world: string[] = [];
  await live(async (_, { step }) => {
    const file = await step("load", () => "x".repeat(2_000_000), {
      undo: () => {
        throw new Rejection("It is too late");
      },
    });
    await step("charge", () => void world.push(`charged for ${file}`), { undo: () => void world.push("refunded") });
    throw new Rejection("No");
  }, async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1_000);
    assertEquals([...entities.held(Jobs)], [{
      key: "a",
      error: 'Cannot store the result of "load" of 2000002 characters: the limit is 1048576',
    }]);
    assertEquals([await job.skip("charge"), await job.skip("load", "a file")], [false, true]);
    await clock.advance(1_000);
    assertEquals(await job.status(), {
      kind: "held",
      step: "load",
      done: 2,
      error: '"load" cannot be undone: It is too late',
    });
    assertEquals(await job.skip("load"), true);
    await assertRejects(() => job.result(), Rejection, "No");
    assertEquals([...entities.held(Jobs)], []);
  });
  assertEquals(world, ["charged for a file", "refunded"]);
});

test("a step that hangs times out, is retried, and blocks no other workflow", async () => {
  const aborted: string[] = [];
  let tries = 0;
  const code: Code = async (n, { step }) =>
    await step("call", ({ signal }) => {
      if (n !== "hangs" || ++tries === 3) return `${n} ${tries}`;
      signal.addEventListener("abort", () => aborted.push(signal.reason.message));
      return hang();
    }, { timeout: 10_000 });
  await live(code, async (job, clock, entities) => {
    await job.start("hangs");
    await clock.advance(9_999);
    assertEquals((await job.status()).error, undefined);
    await clock.advance(1);
    assertEquals((await job.status()).error, "There was no answer within 10000 ms");
    await at(entities, "b").start("quick");
    await clock.advance(1_000);
    assertEquals(await at(entities, "b").result(), "quick 1");
    await clock.advance(20_000);
    assertEquals(await job.result(), "hangs 3");
  }, { options: { maxSteps: 1 } });
  assertEquals(aborted, Array(2).fill("There was no answer within 10000 ms"));
});

test("a step's call to a durable actor takes effect once, even after a month of downtime", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  let isOff = true;
  let key = "";
  const code: Code = async (_, { step }) =>
    await step("take", async ({ at, idempotencyKey }) => {
      key = idempotencyKey;
      const total = await at(Counters, "shelf").send({ type: "add", n: 1 });
      return isOff ? await hang() : total;
    });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
  }, world);
  assert(await engineOf(world.store).answered("counter/shelf", `add ${key} 1`) !== undefined);
  await world.clock.advance(30 * 86_400_000);
  isOff = false;
  await live(code, async (job, clock, entities) => {
    // Housekeeping comes with commits.
    await entities.at(Counters, "other").send({ type: "add", n: 1 });
    await clock.advance(1_000);
    assertEquals(await job.result(), 1);
    assertEquals(await entities.at(Counters, "shelf").send({ type: "add", n: 0 }), 1);
  }, world);
  // What was kept for the step has gone with its result.
  assertEquals(await engineOf(world.store).answered("counter/shelf", `add ${key} 1`), undefined);
});

test("code that outlives its step cannot send messages through the step's at()", async () => {
  let late: Promise<unknown> | undefined;
  await live(async (_, { step }) =>
    await step("take", ({ at }) => {
      late = Promise.resolve().then(hangShortly).then(() => at(Counters, "shelf").send({ type: "add", n: 1 }));
      late.catch(isSeenBelow);
      return "done";
    }), async (job, clock, entities) => {
    await job.start(1);
    assertEquals(await job.result(), "done");
    await clock.advance(1_000);
    await assertRejects(() => late!, TypeError, 'this try of "take" is over');
    assertEquals(await entities.at(Counters, "shelf").send({ type: "add", n: 0 }), 0);
  });
  async function hangShortly(): Promise<void> {
    for (let i = 0; i < 100; i++) await new Promise((resolve) => setTimeout(resolve, 0));
  }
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

test("pending result() calls reject when the entities close", async () => {
  const results = await live(async (_, { sleep }) => await sleep(1_000), async (job, clock, entities) => {
    const results = [job.result(), at(entities, "never begun").result()].map((result) =>
      result.catch((error) => error.message)
    );
    await job.start(1);
    await clock.advance(10);
    return results;
  });
  assertEquals(await Promise.all(results), [
    "Cannot send to /job/a: the entities are closed",
    "Cannot send to /job/never begun: the entities are closed",
  ]);
});

test("thousands of parallel steps are started together and stored in few commits", async () => {
  const store = new MemoryStore({ forgets: false });
  await live(async (count, { step }) => {
    const all = await Promise.all(Array.from({ length: count as number }, (_, n) => step("row", () => n)));
    return all.reduce((sum, n) => sum + n, 0);
  }, async (job, _, entities) => {
    let commits = 0;
    const events = entities.events;
    const counting = (async () => {
      for await (const { kind } of events) if (kind === "committed") commits++;
    })();
    await job.start(5_000);
    assertEquals(await job.result(), 12_497_500);
    assertEquals((await job.status()).done, 5_000);
    await entities.close();
    await counting;
    assert(commits < 500, `${commits} commits`);
  }, { store });
});

test("a rejection keeps its detail, where code catches it and where it ends the workflow", async () => {
  await live(async (_, { step }) => {
    const refused = await step("charge", () => {
      throw new Rejection("Not enough money", { left: 3 });
    }).catch((error) => error.detail);
    throw new Rejection("No", refused);
  }, async (job) => {
    await job.start(1);
    const { detail } = await assertRejects(() => job.result(), Rejection<unknown>, "No");
    assertEquals(detail, { left: 3 });
  });
});

test("steps may have any name, and repeated names are kept distinct", async () => {
  const names = [
    "a",
    "a",
    "a#2",
    "a",
    "~undo a",
    "~sleep",
    "__proto__",
    "constructor",
    "",
    "\ud800 \0 \n😀",
    "x".repeat(9_999),
  ];
  const undone: string[] = [];
  await live(async (_, { step, sleep }) => {
    for (const [n, name] of names.entries()) await step(name, () => n, { undo: (n) => void undone.push(names[n]!) });
    await sleep(1);
    throw new Rejection("No");
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await assertRejects(() => job.result(), Rejection, "No");
    assertEquals((await job.status()).done, names.length);
  });
  assertEquals(undone, names.toReversed());
});

test("invalid arguments and results in a workflow fail with an error that gives the reason", async () => {
  const cases: readonly [code: Code, error: string][] = [
    [
      (_, { step }) => step("a", "oops" as never),
      'Cannot run the step "a": its second argument and its undo must be functions',
    ],
    [(_, { step }) => step("a", () => 1, { tries: 0 }), 'Cannot try "a" 0 times: tries must be >= 1'],
    [(_, { step }) => step("a", () => 1, { timeout: NaN }), 'Cannot wait NaN ms for "a": timeout must be > 0'],
    [(_, { sleep }) => sleep("5" as never), 'Cannot use "5" as the time to sleep: it must be a number, not a string'],
    [(_, { sleep }) => sleep(Infinity), "Cannot use Infinity as the time to sleep: it must be a finite number of ms"],
    [
      (_, { receive }) => receive("note", { timeout: NaN }),
      "Cannot use NaN as timeout: it must be a finite number of ms",
    ],
    [(_, { receive }) => receive([]), "Cannot receive []: pass a message type, or a non-empty list of them"],
    [
      (_, { receive }) => receive("note", { match: { text: undefined as never } }),
      'Cannot receive "note": match.text is undefined',
    ],
    [
      () => Promise.resolve(new WeakMap()),
      "Cannot store its result: it is an object of the class WeakMap, which is not registered; " +
      "use plain data, a built-in type such as Date or Map, or a class that is passed to registerClass()",
    ],
    [
      () => Promise.resolve("x".repeat(2_000_000)),
      "Cannot store its result of 2000002 characters: the limit is 1048576",
    ],
  ];
  for (const [code, error] of cases) {
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(10);
      assertEquals(await job.status(), { kind: "held", done: 0, error: `its code has failed: ${error}` });
    });
  }
  await live(async (_, { receive }) => (await receive("note", { timeout: Infinity }))?.text, async (job, clock) => {
    const large = "x".repeat(2_000_000);
    await assertRejects(() => job.start(large), RangeError, "Cannot store the input of 2000002 characters");
    await assertRejects(() => job.start(new Date(NaN)), TypeError, "Cannot store the input");
    await job.start(1);
    await assertRejects(() => job.send({ type: "note", text: large }), RangeError, "Cannot store the message");
    await assertRejects(() => job.send(undefined as never), TypeError, "must be an object");
    await job.retry();
    await clock.advance(1_000);
    await job.send({ type: "note", text: "hello" });
    assertEquals(await job.result(), "hello");
  });
});

test("send() rejects once 1,000 unreceived messages wait for a workflow", async () => {
  await live(async (_, { sleep }) => await sleep(1_000), async (job) => {
    await job.start(1);
    const note: Note = { type: "note", text: "" };
    await Promise.all(Array.from({ length: 1_000 }, () => job.send(note)));
    await assertRejects(() => job.send(note), Rejection, "1000 messages wait for the workflow to take them");
  }, { store: new MemoryStore({ forgets: false }) });
});

test("an undefined entry in `older` retires a version without renumbering the others", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const codeOf = (name: string): Code => async (_, { sleep, step }) => {
    await sleep(1_000);
    return await step(name, () => name);
  };
  const [first, second, third] = ["first", "second", "third"].map(codeOf);
  const begin = (key: string, code: Code, older: Code[]) =>
    live(code, async (_, clock, entities) => {
      await at(entities, key).start(1);
      await clock.advance(1);
    }, { ...world, options: { older } });
  await begin("a", first!, []);
  await begin("b", second!, [first!]);
  await live(third!, async (_, clock, entities) => {
    await clock.advance(2_000);
    assertEquals(await at(entities, "b").result(), "second");
    const error = 'it runs version "0", but this process has only "1", "2": add that version to older, ' +
      "or call retry({ version }) or terminate()";
    assertEquals([...entities.held(Jobs)], [{ key: "a", error }]);
  }, { ...world, options: { older: [second, undefined] } });
});

test("a history of many megabytes is kept and read in parts", async () => {
  const world = { store: new MemoryStore({ forgets: false }), clock: new ManualClock() };
  let isDown = true;
  const code: Code = async (_, { step }) => {
    let length = 0;
    for (let n = 0; n < 20; n++) length += (await step(`page ${n}`, () => `"${"x".repeat(1_000_000)}`)).length;
    await step("last", () => isDown ? hang() : undefined);
    return length;
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    while ((await job.status()).done < 20) await clock.advance(1);
  }, world);
  isDown = false;
  await live(code, async (job, clock) => {
    await clock.advance(1);
    assertEquals(await job.result(), 20_000_020);
  }, world);
});

test("the history of a workflow that has ended goes after thirty days, and its result stays", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const code: Code = async (_, { step }) => await step("ship", () => "shipped");
  await live(code, async (job, clock) => {
    await job.start(1);
    await job.result();
    const events = async () => (await engineOf(world.store).eventsAfter("job/a", 0)).length;
    await clock.advance(29 * 86_400_000);
    assert(await events() > 0);
    await clock.advance(2 * 86_400_000);
    assertEquals(await events(), 0);
  }, world);
  await live(code, async (job) => {
    assertEquals([await job.result(), await job.status()], ["shipped", { kind: "done", done: 1, step: "ship" }]);
  }, world);
});
