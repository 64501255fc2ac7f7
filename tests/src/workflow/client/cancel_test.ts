import { assert, assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld } from "../jobs.ts";
import { HOUR } from "../stories.ts";
import { heavyTest } from "../../../support/long.ts";

const refuse = (): never => {
  throw new Rejection("No");
};
const nothing = () => {};

const fail = (): never => {
  throw new Error("429");
};

for (const action of ["close", "retry"]) {
  test(`a replay that ${action}() interrupts starts no step`, async () => {
    let begun = 0;
    const duringReplay: (() => unknown)[] = [];
    await live((_, { step }) => {
      duringReplay.pop()?.();
      return step("a", () => (begun++, hang()));
    }, async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(1);
      begun = 0;
      duringReplay.push(() => action === "close" ? entities.close() : job.retry());
      await job.retry();
      await clock.advance(1_000);
      assertEquals(begun, action === "close" ? 0 : 1);
    });
  });
}

test("code that fails before its first step can be cancelled", async () => {
  await live(() => JSON.parse("oops"), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    await job.cancel();
    await clock.advance(1);
    assertEquals((await job.status()).kind, "undone");
  });
});

test("a cancel that arrives while the code fails is carried out", async () => {
  let cancel: () => unknown;
  let refunds = 0;
  await live(async (_, { step }) => {
    await step("charge", () => {}, { undo: () => refunds++ });
    cancel();
    throw new TypeError("A bug");
  }, async (job, clock) => {
    cancel = () => job.cancel();
    await job.start(1);
    await clock.advance(1_000);
    assertEquals([(await job.status()).kind, refunds], ["undone", 1]);
  });
});

heavyTest("a message and a cancel may come at any moment while a step ends", async () => {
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

test("steps that were never tried do not begin after a cancel or a refusal, also after a crash", async () => {
  for (const how of ["cancel", "crash", "refusal"]) {
    const world = { ...newWorld(), options: { maxSteps: 3 } };
    const sent = new Set<number>();
    const mail = (n: number) => (sent.add(n), delay(world.clock, 1_000).then(how === "refusal" ? refuse : nothing));
    const code: Code = (_, { step }) => Promise.all(Array.from({ length: 10 }, (_, n) => step("mail", () => mail(n))));
    if (how === "crash") await liveAndDie(code, (job, clock) => job.start(1).then(() => clock.settle()), world);
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(500);
      if (how !== "refusal") await job.cancel();
      await clock.advance(10_000);
      assertEquals([(await job.status()).kind, [...sent]], ["undone", [0, 1, 2]], how);
    }, world);
  }
});

test("cancel() returns false if the workflow already has a result", async () => {
  await live((_, { step }) => Promise.race([step("slow", hang), step("fast", () => 1)]), async (job) => {
    await job.start(1);
    assertEquals([await job.result(), await job.cancel()], [1, false]);
  });
});

test("cancel() undoes the completed steps and rejects result() with its reason", async () => {
  const world: string[] = [];
  await live(async (_, { step, sleep }) => {
    await step("charge", () => void world.push("charged"), { undo: () => world.push("refunded") });
    await sleep(86_400_000);
    await step("ship", () => void world.push("shipped"));
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(1_000);
    await job.cancel("The customer has changed her mind");
    await assertRejects(() => job.result(), Rejection, "changed her mind");
    await job.cancel();
    assertEquals([world, (await job.status()).kind], [["charged", "refunded"], "undone"]);
  });
});

heavyTest(
  "a cancel aborts a step with abortOnCancel, running or backing off, and undoes it first, wherever it is killed",
  async () => {
    for (const run of [hang, fail]) {
      let [undone, signals] = [[""], [] as AbortSignal[]];
      let began = Promise.withResolvers<void>();
      await killEverywhere({
        before: () => [undone, signals, began] = [[], [], Promise.withResolvers()],
        run: async (entities) => {
          entities.host(Jobs, async (_, { step }) => {
            await step("open", () => 1, { undo: (n) => undone.push(`open ${n}`) });
            await step("render", ({ signal }) => (signals.push(signal), began.resolve(), run()), {
              abortOnCancel: true,
              backoff: () => 10_000 * HOUR,
              undo: (n) => undone.push(`render ${n}`),
            });
          });
          await at(entities).start(1);
          const before = signals.length;
          await began.promise;
          await at(entities).cancel("no");
          await at(entities).result().catch(({ message }) => assertEquals(message, "no"));
          if (run === hang) assertEquals(signals.slice(before).filter(({ aborted }) => !aborted), []);
        },
        after: () => assertEquals([...new Set(undone)], ["render undefined", "open 1"]),
      });
    }
  },
);
