// What becomes of code that breaks the rules of workflows, or has changed while they were under way.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type Message, Rejection } from "../../../../../mod.ts";
import {
  Entities,
  type MemoryStore,
  StepGivenUpError,
  type Workflow,
  workflow,
  type WorkflowCode,
  type WorkflowOptions,
} from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { test } from "../../../../support/pure.ts";

interface Note extends Message {
  readonly type: "note";
  readonly text: string;
}
const Jobs: Workflow<number, unknown, Note> = workflow<number, unknown, Note>("job");
type Code = WorkflowCode<number, unknown, Note>;
type Ref = ReturnType<typeof at>;
const at = (entities: Entities) => entities.at(Jobs, "a");

/** One life of a process that runs this code; `act` may go on with the time. */
async function live<T>(
  code: Code,
  act: (job: Ref, clock: ManualClock, entities: Entities) => Promise<T>,
  { store = new AuditedStore(), clock = new ManualClock(), options = {} }: {
    readonly store?: MemoryStore;
    readonly clock?: ManualClock;
    readonly options?: WorkflowOptions<number, unknown, Note>;
  } = {},
): Promise<T> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Jobs, code, options);
  return await act(at(entities), clock, entities);
}

/** How a workflow of this code ends, or why it is held. */
async function endOf(code: Code, forgets = true): Promise<string> {
  return await live(code, async (job, clock) => {
    await job.start(1);
    for (let minute = 0; minute < 10; minute++) {
      await clock.advance(60_000);
      await new Promise((resolve) => setTimeout(resolve, 1)); // for code that waits for real time, which it may not
    }
    const { kind, error } = await job.status();
    if (kind === "held") return `held: ${error}`;
    if (kind !== "done") return `${kind}: ${error}`;
    return `done: ${JSON.stringify(await job.result())}`;
  }, { store: new AuditedStore({ forgets }) });
}

test("MemoryStore detects non-deterministic workflow code by replay, and the workflow is held", async () => {
  let calls = 0;
  const cases: readonly [code: Code, expected: string][] = [
    [async (_, { step }) => {
      await step("a", () => 1);
      await step(`b ${calls++}`, () => 1);
      return await step("c", () => 2);
    }, 'held: its code asks for "b 1", where it asked for "b 0" before'],
    [async (_, { step }) => {
      await step("a", () => 1);
      return await step(calls++ % 2 === 0 ? "b" : "c", () => 1);
    }, 'held: its code asks for "c", where it asked for "b" before'],
  ];
  for (const [code, expected] of cases) {
    calls = 0;
    assertEquals(await endOf(code), expected);
  }
});

test("code that waits for anything but a step is held before it does anything more", async () => {
  const wait = () => new Promise((resolve) => setTimeout(resolve, 2));
  const done: string[] = [];
  const outside = await endOf(async (_, { step }) => {
    await step("a", () => 1);
    await wait();
    return await step("b", () => done.push("b"));
  });
  assertEquals(
    outside,
    "held: its code awaits a promise outside step(), sleep() and receive(): move that call into a step",
  );
  const within = await endOf(async (_, { step }) => {
    await step("a", async () => {
      await wait();
      await step("b", () => done.push("b"));
    });
  }, false);
  assertEquals(within.startsWith("held: ") || within.startsWith("running: "), true, within);
  assertEquals(done, []);
});

test("an error between steps or an unserializable result holds the workflow and is reported", async () => {
  const cases: readonly [code: Code, expected: string][] = [
    [async (_, { step }) => {
      await step("a", () => 1);
      return (undefined as unknown as { x: number }).x;
    }, "held: its code has failed: Cannot read properties of undefined (reading 'x')"],
    [
      async (_, { step }) => await step("a", () => new Date(NaN) as unknown as string),
      'held: Cannot store the result of "a": it is an invalid Date; ' +
      "use plain data, a built-in type such as Date or Map, or a class that is passed to registerClass()",
    ],
    [
      async (_, { step }) => await step("a", () => "x".repeat(10_000_000)),
      'held: Cannot store the result of "a" of 10000002 characters: the limit is 1048576',
    ],
    [async (_, { step }) => {
      await step("a", () => 1, {
        undo: () => {
          throw new Rejection("It is too late");
        },
      });
      throw new Rejection("No");
    }, 'held: "a" cannot be undone: It is too late'],
  ];
  for (const [code, expected] of cases) assertEquals(await endOf(code, false), expected);
});

test("a workflow continues after it catches a step's Rejection, and may repeat a step name", async () => {
  const refuse = () => {
    throw new Rejection("no");
  };
  const code: Code = async (_, { step }) => {
    const names = await Promise.all(["tea", "tea"].map((sku, at) => step(sku, () => at)));
    try {
      await step("a", refuse);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      return [...names, await step("b", () => "instead")];
    }
    return "never";
  };
  assertEquals(await endOf(code), 'done: [0,1,"instead"]');
});

test("changed code continues a compatible history and is held on an incompatible one, unless the older code is kept", async () => {
  const first: Code = async (_, { step }) => {
    await step("deposit", () => 1);
    await step("charge", () => 9);
    return await step("ship", () => "shipped");
  };
  const changes: readonly [name: string, code: Code, expected: string][] = [
    ["the inside of a step", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 10);
      return await step("ship", () => "shipped otherwise");
    }, "shipped otherwise"],
    ["a step more after it", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 9);
      await step("ship", () => "shipped");
      return await step("thank", () => "thanked");
    }, "thanked"],
    ["a step more before it", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("fee", () => 2);
      await step("charge", () => 9);
      return await step("ship", () => "shipped");
    }, 'its code asks for "fee", where it asked for "charge" before'],
    ["a step less", async (_, { step }) => {
      await step("deposit", () => 1);
      return await step("ship", () => "shipped");
    }, 'its code asks for "ship", where it asked for "charge" before'],
    [
      "nothing more",
      async (_, { step }) => await step("deposit", () => 1),
      'its code does not ask for "charge" any more',
    ],
  ];
  for (const [name, code, expected] of changes) {
    const store = new AuditedStore();
    const clock = new ManualClock();
    // The parcel service is down when new code is deployed.
    const down: Code = async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 9);
      return await step("ship", (): string => {
        throw new Error("503");
      });
    };
    await live(down, async (job) => {
      await job.start(1);
      await clock.advance(1_000);
    }, { store, clock });
    const after = await live(code, async (job, _, entities) => {
      await clock.advance(100_000);
      const { kind, error } = await job.status();
      if (kind === "done") return await job.result();
      assertEquals([...entities.held(Jobs)], [{ key: "a", error: error! }], name);
      return error;
    }, { store, clock });
    assertEquals(after, expected, name);
  }
  const store = new AuditedStore();
  await live(first, async (job) => void await job.start(1), { store });
  const second: Code = async (_, { step }) => await step("other", () => "by other code");
  assertEquals(await live(second, (job) => job.result(), { store, options: { older: [first] } }), "shipped");
  assertEquals(
    await live(second, async (_, __, entities) => {
      const other = entities.at(Jobs, "b");
      await other.start(1);
      return await other.result();
    }, { store, options: { older: [first] } }),
    "by other code",
  );
});
test("a step that exhausts its attempts is undone and throws StepGivenUpError", async () => {
  const world: string[] = [];
  await live(async (_, { step }) => {
    const options = { tries: 3, undo: (receipt: string | undefined) => void world.push(`taken back ${receipt}`) };
    try {
      await step("charge", () => {
        world.push("charged");
        throw new Error("no answer");
      }, options);
    } catch (error) {
      return error instanceof StepGivenUpError && error.message;
    }
    return "never";
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(60_000);
    assertEquals(await job.result(), 'Step "charge" failed 3 times');
  });
  assertEquals(world, ["charged", "charged", "charged", "taken back undefined"]);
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

test("again() restarts the workflow in the same commit, and keeps unreceived messages", async () => {
  const seen: string[] = [];
  await live(async (n, { step, receive, again }) => {
    const { text } = await receive("note");
    await step("see", () => void seen.push(`${n} ${text}`));
    if (n === 3) return "enough";
    return await again(n + 1);
  }, async (job, clock) => {
    await job.start(1);
    for (const text of ["a", "b", "c"]) await job.send({ type: "note", text });
    await clock.advance(1);
    assertEquals(await job.result(), "enough");
    await assertRejects(() => job.send({ type: "note", text: "d" }), Rejection, "has ended");
  });
  assertEquals(seen, ["1 a", "2 b", "3 c"]);
});

test("skip() supplies the result of a step that keeps failing", async () => {
  await live(async (_, { step }) =>
    await step("ship", (): string => {
      throw new Error("The service has closed down");
    }), async (job, clock) => {
    await job.start(1);
    await clock.advance(10_000);
    assertEquals([await job.skip("charge"), await job.skip("ship", "by hand")], [false, true]);
    assertEquals(await job.result(), "by hand");
  });
});

test("maxSteps limits the number of concurrent steps", async () => {
  let running = 0;
  let most = 0;
  await live(async (_, { step }) => {
    await Promise.all(Array.from({ length: 20 }, (_, i) =>
      step(`${i}`, async () => {
        most = Math.max(most, ++running);
        await Promise.resolve();
        running--;
      })));
  }, async (job) => {
    await job.start(1);
    await job.result();
  }, { options: { maxSteps: 3 } });
  assertEquals(most, 3);
});
