// What arrives while the code reacts to one step, and another step goes on.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, type Job, Jobs, live } from "../jobs.ts";

const NOTE = { type: "note", text: "new" } as const;

/** Runs `check` for each number of microtasks by which a request can follow the end of a step. */
async function atEachOffset(check: (later: (act: () => unknown) => void) => Promise<void>): Promise<void> {
  for (let offset = 0; offset < 30; offset += 2) {
    await check(async (act) => {
      for (let left = offset; left > 0; left--) await undefined;
      act();
    }).catch((cause) => Promise.reject(new Error(`Failed at offset ${offset}`, { cause })));
  }
}

const newWorld = () => ({
  clock: new ManualClock(),
  store: new MemoryStore({ forgets: false }),
});

const FOLLOWERS: Record<string, (job: Job, entities: Entities) => unknown> = {
  "a cancel": (job) => job.cancel(),
  "a pause and a cancel": (job) => Promise.all([job.pause(), job.cancel()]).then(() => job.resume()),
  "a retry": async (job) => {
    // The journal must get the message before the retry stops the run.
    for (let left = 8; left > 0; left--) await undefined;
    await job.retry();
  },
  "a restart": (_, entities) => entities.close({ timeout: 0 }),
};

for (const [what, follow] of Object.entries(FOLLOWERS)) {
  test(`a message that arrives while a step's result is processed is received immediately, although ${what} follows`, () =>
    atEachOffset(async (later) => {
      const { clock, store } = newWorld();
      let [isSent, isReceived, hasEnded] = [false, false, false];
      const code: Code = (_, { step, receive }) =>
        Promise.all([
          step("long", hang),
          step("short", async () => {
            // A repeated step would lead to another reaction, which gives the message anyway.
            await (hasEnded ? hang() : delay(clock, 10));
            hasEnded = true;
            later(() => {
              at(entities).send(NOTE).then(() => isSent = true);
              follow(at(entities), entities);
            });
          }),
          receive("note").then(() => isReceived = true),
        ]);
      const entities = await Entities.open(new ActorSystem({ clock, onUnobservedFailure: () => {} }), { store });
      entities.host(Jobs, code);
      await at(entities).start(0);
      await clock.advance(20);
      if (what === "a restart") await live(code, () => clock.advance(20), { clock, store });
      assertEquals([isSent, isReceived], [true, true]);
    }));
}

test(`a workflow does not return before it receives a message accepted while it processed a result`, () =>
  atEachOffset(async (later) => {
    const world = newWorld();
    let [own, isAccepted] = [undefined as Job | undefined, false];
    const code: Code = async (_, { step, receive }) => {
      let isReceived = false;
      receive("note").then(() => isReceived = true, ignore("The code has returned"));
      step("long", () => delay(world.clock, 100)).catch(ignore("The code has returned"));
      await step("short", async () => {
        await delay(world.clock, 10);
        later(() => own!.send(NOTE).then(() => isAccepted = true, ignore("It has come too late")));
      });
      return isReceived;
    };
    await live(code, async (job, clock) => {
      await (own = job).start(0);
      await clock.advance(200);
      assertEquals(await job.result(), isAccepted);
    }, world);
  }));

test("retries and undos see current variables after pause() interrupts the processing of a step's result", () =>
  atEachOffset(async (later) => {
    const world = newWorld();
    const seen: Record<string, string> = {};
    let own: Job;
    const code: Code = async (_, { step, receive }) => {
      let address = "old";
      const fail = () => Promise.reject(new Error("503"));
      const look = (who: string) => () => world.clock.now() < 500 ? fail() : void (seen[who] = address);
      await Promise.allSettled([
        step("retried", look("step"), { backoff: () => 100 }),
        step("given up", fail, { tries: 1, backoff: () => 100, undo: look("undo") }),
        step("short", () => delay(world.clock, 10).then(() => void later(() => own.pause()))),
        receive("note").then(({ text }) => address = text),
      ]);
    };
    await live(code, async (job, clock) => {
      await (own = job).start(0);
      await clock.advance(20);
      await job.resume();
      await job.send(NOTE);
      await clock.advance(1_000);
    }, world);
    assertEquals(seen, { step: "new", undo: "new" });
  }));

test("a message that comes while the run reads its history causes no replay under a running step", () =>
  atEachOffset(async (later) => {
    let executions = 0;
    const short = Promise.withResolvers<void>();
    const code: Code = (_, { step, receive }) => {
      executions++;
      return Promise.all([step("long", hang), step("short", () => short.promise), receive("note")]);
    };
    await live(code, async (job, clock) => {
      await job.start(0);
      await clock.settle();
      // No `receive` takes this one, but it wakes the run of a strict kind.
      job.send({ type: "add", n: 1 });
      later(() => (short.resolve(), job.send(NOTE)));
      await clock.advance(20);
      assertEquals(executions, 1);
    }, newWorld());
  }));
