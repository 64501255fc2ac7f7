// Keys that run again, delayed starts, and failed workflows that are run again.

import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { type DurableEvent, type Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import type { Store } from "../../../../src/store/store.ts";
import type { TellRow } from "../../../../src/store/turn.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { at, type Code, delay, Jobs, live, newWorld, type Note } from "../jobs.ts";
import { alarmOf, sample } from "../stories.ts";
import { OUTPUTS } from "../../../../src/workflow/output/actor.ts";
import { engineOf } from "../../durable/engines.ts";
import { heavyTest } from "../../../support/long.ts";

const echo: Code = (input, { step }) => step("echo", () => input);
const slow: Code = (input, { sleep }) => sleep(100).then(() => input);
const fail: Code = () => Promise.reject(new Rejection("No"));
const note = (text: string): Note => ({ type: "note", text });

function eventsOf(entities: Entities, kind: DurableEvent["kind"]): DurableEvent[] {
  const events: DurableEvent[] = [];
  entities.events.pipeTo(new WritableStream({ write: (event) => void (event.kind === kind && events.push(event)) }));
  return events;
}

test("each rerun policy runs the documented starts, and result() returns that of the last run", async () => {
  for (const [rerun, wanted] of [["skip", [1, 4]], ["wait", [1, 3, 4]], ["replace", [3, 4]]] as const) {
    const ran: unknown[] = [];
    await live(async (input, { sleep, step }) => {
      await sleep(100);
      return await step("work", () => (ran.push(input), input));
    }, async (job, clock) => {
      for (const n of [1, 2, 3]) assertEquals(await job.start(n), n === 1 || rerun !== "skip");
      const result = job.result();
      await clock.advance(1_000);
      assertEquals(await result, wanted.at(-2));
      assertEquals(await job.start(4), true);
      await clock.advance(1_000);
      assertEquals(ran, [...wanted]);
    }, { options: { rerun, queue: { limit: 1 } } });
  }
});

test("a new run has its own history, tags, output and place in the list", async () => {
  const code: Code = async (input, { step, sleep }) => {
    await step("write", ({ output }) => output.getWriter().write(input));
    await sleep(100);
  };
  await live(code, async (job, clock, entities) => {
    await job.start("old");
    await clock.advance(50);
    await job.start("new");
    const output = Array.fromAsync(job.output());
    await clock.advance(1_000);
    const rows = await Array.fromAsync(entities.list(Jobs));
    assertEquals(rows.map(({ startedAt, tags }) => [startedAt, tags]), [[50, { new: "yes" }]]);
    const { input, round, startedAt, total } = (await job.history())!;
    assertEquals([input, round, startedAt, total], ["new", 0, 50, 2]);
    assertEquals((await output).flatMap((item) => item.type === "wrote" ? item.chunks : []), ["new"]);
  }, { options: { rerun: "replace", tags: (input) => ({ [`${input}`]: "yes" }) } });
});

test("a new run removes the output of the run before from the store, even if it writes none", async () => {
  const world = newWorld();
  const code: Code = (input, { step }) => step("s", ({ output }) => input && output.getWriter().write(input));
  await live(code, async (job, clock) => {
    for (const input of ["secret", ""]) {
      await job.start(input);
      await clock.advance(1_000);
      const stored = await engineOf(world.store).load(`${OUTPUTS.name}/job/a`);
      assertEquals(JSON.stringify(stored).includes("secret"), input === "secret");
    }
  }, { ...world, options: { rerun: "wait" } });
});

test("a new run's history is not deleted when the previous run's retention expires", async () => {
  let runs = 0;
  await live(async (_, { step, receive }) => {
    await step("count", () => ++runs);
    await receive("note");
  }, async (job, clock) => {
    await job.start(0);
    await clock.advance(1_000);
    // One turn ends the first run, which sets that timer, and begins the second.
    await job.start(0);
    await job.send(note("go"));
    await clock.advance(31 * 86_400_000);
    await job.send(note("go"));
    await job.result();
    assertEquals([runs, (await job.history())!.isForgotten], [2, false]);
  }, { options: { rerun: "wait" } });
});

test("ask() to a run that is being replaced is answered by the next run", async () => {
  const world = newWorld();
  await live(async (input, { step, receive, reply }) => {
    await step("book", () => {}, { undo: () => delay(world.clock, 100) });
    reply(await receive("add"), input as number);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await job.start(2);
    const answer = job.ask({ type: "add", n: 0 });
    await clock.advance(1_000);
    assertEquals(await answer, 2);
  }, { ...world, options: { rerun: "replace" } });
});

test("with rerun: send, start() requires a message, and messages that a cancel drops are reported", async () => {
  const failures: UnobservedFailure[] = [];
  await live(slow, async (job, clock) => {
    await assertRejects(() => job.start(1), Rejection, "must be a message");
    for (const text of "abc") await job.start(note(text));
    await clock.advance(150);
    assertEquals([(await job.history())!.input, failures.length], [note("b"), 0]);
    await job.cancel();
    await clock.advance(1_000);
    assertEquals([(await job.status()).kind, failures.length], ["undone", 1]);
  }, { failures, options: { rerun: "send" } });
});

test("a replaced run that was parked begins no step", async () => {
  const [world, began] = [newWorld(), [] as unknown[]];
  using _parking = parkAll();
  await live(
    (input, { step }) => step("work", () => (began.push(input), delay(world.clock, 100))),
    async (job, clock, entities) => {
      await at(entities, "other").start("other");
      await job.start("old");
      await clock.advance(10);
      await job.start("new");
      await clock.advance(1_000);
    },
    { ...world, options: { rerun: "replace", maxSteps: 1 } },
  );
  assertEquals(began, ["other", "new"]);
});

test("a redelivered start counts as neither a rerun nor a reuse of the key", async () => {
  for (const rerun of [undefined, "wait", "replace"] as const) {
    let runs = 0;
    const store = new AuditedStore();
    await live((_, { step }) => step("work", () => ++runs), async (job, clock, entities) => {
      const reused = eventsOf(entities, "key-reused");
      const Parents = workflow("parent", (_: void, { start }) => start(Jobs, "a", 1));
      entities.host(Parents);
      await entities.at(Parents, "p").start();
      await clock.advance(1_000);
      // Hosting a kind makes the outbox read its tells again.
      entities.host(workflow("late", () => Promise.resolve()));
      await clock.advance(10_000);
      assertEquals([await job.result(), runs, reused], [1, 1, []]);
    }, { store: withStaleTells(store), options: { rerun } });
  }
});

/** A store that still lists handled tells, as a node sees them that has taken over during their delivery. */
function withStaleTells(store: Store): Store {
  const stale: TellRow[] = [];
  return interceptedStore(store, {
    commit: (commit, batch) => (stale.push(...batch.tells), commit()),
    call: (call, method) => method === "tells" ? Promise.resolve(stale.splice(0) as never) : call(),
  });
}

test("without rerun, other input for an ended key is dropped with one warning, which is no failure", async () => {
  const failures: UnobservedFailure[] = [];
  await live(echo, async (job, clock, entities) => {
    const warnings = eventsOf(entities, "warning");
    await job.start(1);
    await job.result();
    for (const [input, count] of [[1, 0], [2, 1], [3, 1]]) {
      assertEquals(await job.start(input), false);
      await clock.settle();
      assertEquals(warnings.length, count);
    }
  });
  await live(echo, (job) => job.start(1).then(() => job.result()).then(() => job.start(2)), { failures });
  assertEquals(failures, []);
});

test("a delayed workflow takes no slot, and its timeout begins when it is due", async () => {
  await live(slow, async (job, clock, entities) => {
    await job.start(new Date(5_000));
    const urgent = [-5, undefined, null].map((input) => at(entities, `${input}`).start(input));
    await Promise.all([...urgent, clock.advance(4_999)]);
    const { waits, until } = await job.status();
    assertEquals([waits, until, await entities.count(Jobs, { status: "done" })], ["delay", 5_000, 3]);
    await clock.advance(101);
    assertEquals((await job.status()).kind, "done");
  }, { options: { delay: (input) => input as Date, queue: { limit: 1 }, timeout: 200 } });
});

test("a debounce counts from the last start, also if that has waited for a run", async () => {
  const began: unknown[] = [];
  await live(async (input, { step, sleep }) => {
    const now = Date.now();
    await step("index", () => began.push([input, now]));
    await sleep(100);
  }, async (job, clock) => {
    for (const [edit, ms] of [500, 500, 850, 5_000].entries()) await job.start(edit).then(() => clock.advance(ms));
    assertEquals(began, [[2, 1_800], [3, 2_650]]);
  }, { options: { rerun: "wait", delay: 800 } });
});

test("a child that is called during its delay shares the slot of its caller", async () => {
  await live(async (input, { start, call }) => {
    if (input === 0) await start(Jobs, "child", 100).then(() => call(Jobs, "child", 100));
  }, async (job, clock) => {
    await job.start(0);
    await clock.advance(1_000);
    assertEquals((await job.status()).kind, "done");
  }, { options: { delay: (ms) => ms as number, queue: { limit: 1 } } });
});

test("an invalid rerun or delay option throws in host(), or holds the workflow until a deployment", async () => {
  const world = newWorld();
  const inputs = [NaN, Infinity, 1.8e12, "2030-01-01", {}, "no date", "throws"];
  const delay = (input: unknown) => input === "throws" ? JSON.parse("") : input === "no date" ? new Date(NaN) : input;
  await live(echo, async (_, clock, entities) => {
    for (
      const wrong of [{ rerun: "always" }, { rerun: true }, ...[-1, NaN, "5m", 1.8e12].map((delay) => ({ delay }))]
    ) {
      assertThrows(() => entities.host(workflow("wrong", echo), wrong as never), Error, Object.keys(wrong)[0]);
    }
    for (const [n, input] of inputs.entries()) {
      await at(entities, `${n}`).start(input);
      await clock.advance(10);
      assertStringIncludes((await at(entities, `${n}`).status()).error!, "the delay function of its kind");
    }
  }, { ...world, options: { delay } });
  await live(echo, async (_, clock, entities) => {
    await clock.advance(10_000);
    assertEquals(await entities.count(Jobs, { status: "done" }), inputs.length);
  }, { ...world, options: { delay: 5_000 } });
});

heavyTest("rerun() repeats a failed workflow and its child once, wherever the process is killed", async () => {
  const keys = new Set<string>();
  const Uploads = workflow("upload", (n: number, { step }) =>
    step("put", ({ idempotencyKey }) => {
      if (keys.add(idempotencyKey).size === 1) throw new Error("The service is down");
      return n * 2;
    }, { tries: 1 }));
  const Exports = workflow("export", (n: number, { call, key }) => call(Uploads, key, n));
  await killEverywhere({
    before: () => keys.clear(),
    async run(entities) {
      entities.host(Uploads);
      entities.host(Exports, { queue: { limit: 1 } });
      const job = entities.at(Exports, "may");
      await job.start(21);
      await job.result().catch(async () => {
        await assertRejects(() => entities.at(Uploads, "may").rerun(), Rejection, "Rerun the caller");
        assertEquals([await job.retry(), await job.retry({ version: "0" })], [false, false]);
        assertEquals(await Promise.all([job.rerun(), job.rerun()]), [true, false]);
      });
      assertEquals([await job.result(), await job.rerun(), await job.start(21)], [42, false, false]);
      for (const kind of [Exports, Uploads]) assertEquals(await entities.count(kind, { status: "undone" }), 0);
    },
    after: () => assertEquals(keys.size, 2),
  });
});

test("rerun() has no delay, and refuses a workflow that was forked", async () => {
  await live(fail, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    assert(await job.rerun());
    await assertRejects(() => job.result(), Rejection, "No");
    await job.fork("b");
    await assertRejects(() => job.rerun(), Rejection, 'its fork "b"');
  }, { options: { delay: 500 } });
});

test("call() reruns a finished key, unless it collects the result of the caller's own start()", async () => {
  let runs = 0;
  await live((_, { step }) => step("work", () => ++runs), async (_, clock, entities) => {
    const Parents = workflow("parent", async (starts: boolean, { start, sleep, call }) => {
      if (starts) await start(Jobs, "a", 1).then(() => sleep(100));
      return await call(Jobs, "a", 1);
    });
    entities.host(Parents);
    for (const [n, starts] of [false, false, true].entries()) {
      await entities.at(Parents, `${n}`).start(starts);
      await clock.advance(1_000);
      assertEquals(await entities.at(Parents, `${n}`).result(), n + 1);
    }
  }, { options: { rerun: "skip" } });
});

test("with rerun: send, rerun() redelivers the failed run's messages while its history is retained", async () => {
  let failures = 3;
  await live(async (first, { receive, step }) => {
    let texts = (first as Note).text;
    for (let next; (next = await receive("note", { timeout: 0 }));) texts += next.text;
    return await step("mail", () => failures-- > 0 ? Promise.reject(new Rejection("No")) : texts);
  }, async (job, clock, entities) => {
    const [notes, old] = [[..."abc"].map(note), at(entities, "old")];
    for (const one of notes) await Promise.all([job.start(one), old.start(one)]);
    await clock.advance(1_000);
    for (let n = 0; n < 2; n++) await job.rerun().then(() => clock.advance(1_000));
    assertEquals(await job.result(), "abc");
    await clock.advance(31 * 86_400_000);
    await assertRejects(() => old.rerun(), Rejection, "no longer has the messages");
  }, { options: { rerun: "send", delay: 300 } });
});

test("stored starts and messages wait at a full inbox without loading the workflow again", async () => {
  let reads = 0;
  const store = interceptedStore(new MemoryStore({ forgets: false }), { call: (call) => (reads++, call()) });
  await live(echo, async (job, clock, entities) => {
    const failed = eventsOf(entities, "delivery-failed");
    const Parents = workflow("parent", async (_: void, { start, tell }) => {
      for (let n = 0; n < 10; n++) await Promise.all([start(Jobs, "a", note("")), tell(Jobs, "a", note(""))]);
    });
    entities.host(Parents);
    for (let n = 0; n <= 1_000; n++) await job.start(note(""));
    await entities.at(Parents, "p").start();
    reads = 0;
    await clock.advance(3_000);
    assert(failed.length > 40 && reads < 20, `${failed.length} failures, ${reads} reads`);
  }, { store, options: { rerun: "send", delay: 60_000 } });
});

test("failure handling in shield() runs even after the workflow has timed out", async () => {
  let marks = 0;
  await live(async (_, { step, shield }) => {
    try {
      await step("send", () => Promise.reject(new Error("down")));
    } catch (error) {
      await shield(() => step("mark as failed", () => ++marks));
      throw error;
    }
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(5_000);
    assertStringIncludes(JSON.stringify(await job.history()), "down");
  }, { options: { timeout: 300 } });
  assertEquals(marks, 1);
});

/** Code that passes batches of at most `size` notes to `mail`. */
function digest(size: number, mail: (texts: string) => unknown): Code {
  return async (first, { receive, step }) => {
    let texts = (first as Note).text;
    for (let next; texts.length < size && (next = await receive("note", { timeout: 0 }));) texts += next.text;
    await step("mail", () => void mail(texts));
  };
}

test("with rerun: send, inputs left over from a full batch are delayed from their own start times", async () => {
  const world = newWorld();
  const mails: string[] = [];
  await live(digest(2, (texts) => mails.push(`${texts} at ${world.clock.now()}`)), async (job, clock) => {
    for (const text of "abcde") await job.start(note(text)).then(() => clock.advance(10));
    await clock.advance(5_000);
    assertEquals(mails, ["ab at 1000", "cd at 1020", "e at 1040"]);
  }, { ...world, options: { rerun: "send", delay: 1_000 } });
});

test("a batch collected under rerun: send runs whole after a deployment changes the policy", async () => {
  for (const rerun of ["wait", "replace"] as const) {
    const world = newWorld();
    const mails: string[] = [];
    const code = digest(10, (texts) => mails.push(texts));
    await live(code, async (job) => {
      for (const text of "abc") await job.start(note(text));
    }, { ...world, options: { rerun: "send", delay: 1_000 } });
    await live(code, async (job, clock) => {
      await job.start(note("d"));
      await clock.advance(5_000);
      assertEquals(mails, ["abc", "d"]);
    }, { ...world, options: { rerun, delay: 1_000 } });
  }
});

test("a batch passed to a separate job survives that job's failure, later input and kills", async () => {
  const Mails = workflow<string, void>("mail");
  await killEverywhere({
    async run(entities) {
      entities.host(Mails, () => Promise.reject(new Rejection("No")));
      entities.host(Jobs, async (first, { receive, start }) => {
        let texts = (first as Note).text;
        for (let next; (next = await receive("note", { timeout: 0 }));) texts += next.text;
        await start(Mails, crypto.randomUUID(), texts);
      }, { rerun: "send", delay: 60_000 });
      for (const batch of ["ab", "c"]) {
        for (const text of batch) await entities.at(Jobs, "a", { idempotencyKey: text }).start(note(text));
        await at(entities, "a").result();
      }
      await alarmOf(entities)(1);
      const failed = entities.list(Mails, { status: "undone" });
      const inputs = await Array.fromAsync(failed, async ({ key }) => (await entities.at(Mails, key).history())!.input);
      assertEquals([...inputs.join("")].sort().join(""), "abc");
    },
  }, sample());
});

test("a job whose last act starts its own key is not undone, wherever the process is killed", async () => {
  const effects = new Set<string>();
  await killEverywhere({
    before: () => effects.clear(),
    async run(entities) {
      entities.host(Jobs, async (month, { step, start }) => {
        await step("charge", () => void effects.add(`charge ${month}`), { undo: () => void effects.add("refund") });
        if (month === 1) await start(Jobs, "a", 2);
      }, { rerun: "replace" });
      await entities.at(Jobs, "a", { idempotencyKey: "first" }).start(1);
      await alarmOf(entities)(1);
    },
    after: () => assertEquals([...effects], ["charge 1", "charge 2"]),
  }, sample());
});

test("a workflow that starts its own key warns once if the start is skipped or cancels the run", async () => {
  for (const [rerun, ends, warnings] of [["skip", "11", 1], ["replace", "22", 1], ["wait", "1122", 0]] as const) {
    using log = recordLog();
    let ended = "";
    await live(async (n, { key, start, sleep, step }) => {
      if (n === 1) await start(Jobs, key, 2);
      await sleep(100);
      await step("end", () => ended += n);
    }, async (_, clock, entities) => {
      for (const key of "ab") await at(entities, key).start(1);
      await clock.advance(1_000);
    }, { options: { rerun } });
    assertEquals([ended, log.records.length], [ends, warnings]);
    for (const { message } of log.records) assertStringIncludes(message, 'use rerun: "wait"');
  }
});

test("a workflow's cancellation of nothing does not undo a later start", async () => {
  for (const rerun of ["replace", undefined] as const) {
    await live(async (_, { key, cancel }) => key === "a" && await cancel(Jobs, "b"), async (_, clock, entities) => {
      for (const key of "ab") await at(entities, key).start(0).then(() => clock.advance(60_000));
      assertEquals((await at(entities, "b").status()).kind, "done");
    }, { options: { rerun } });
  }
});

test("a delay computed from the clock does not end early when its start was queued", async () => {
  for (const rerun of ["wait", "replace", "send"] as const) {
    const [world, began] = [newWorld(), [] as number[]];
    const { clock } = world;
    await live((_, { step }) => step("s", () => (began.push(clock.now()), delay(clock, 400))), async (job) => {
      for (const time of ["0", "900"]) await job.start(note(time)).then(() => clock.advance(10));
      await clock.advance(2_000);
    }, { ...world, options: { rerun, delay: (input) => Number((input as Note).text) - clock.now() } });
    assertEquals(began, [0, 900], rerun);
  }
});

test("killEverywhere ends although a key is deleted twice", async () => {
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, echo);
      for (const n of [1, 2]) {
        await at(entities).start(n);
        await at(entities).result();
        assertEquals(await at(entities).delete(), true);
      }
    },
  }, sample(1));
});
