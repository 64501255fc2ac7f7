import { assertEquals, assertMatch, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, endOf, Jobs, live, newWorld, outcomeOf } from "../jobs.ts";

const refuse = (): never => {
  throw new Rejection("No");
};
const nothing = () => {};

test("a step or workflow may throw a value that cannot be converted to a string", async () => {
  const fail = () => Promise.reject(Object.create(null));
  await live((_, { step }) => step("a", fail, { tries: 1 }).catch(fail), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    assertEquals((await job.status()).kind, "held");
  });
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
      "Cannot store its result of 2000002 characters: the limit is 1048576. Store the data elsewhere, and pass its id",
    ],
    [
      () => Promise.resolve("x".repeat(20_000_000)),
      "Cannot store its result of at least 20000000 characters: the limit is 1048576. " +
      "Store the data elsewhere, and pass its id",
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

test("an error in a helper that is awaited later reaches the code, not the process", async () => {
  const helpers: [rethrow: (error: unknown) => never, outcome: string][] = [
    [(error) => {
      throw error;
    }, "undone: No"],
    [() => {
      throw new Rejection("Another");
    }, "undone: Another"],
    [() => {
      throw new TypeError("A bug");
    }, "held: a part of its code that nothing awaits has failed: A bug"],
  ];
  for (const [rethrow, outcome] of helpers) {
    const code: Code = async (_, { step, sleep }) => {
      const hotel = (async () => await step("hotel", refuse).catch(rethrow))();
      await sleep(1_000);
      await hotel;
    };
    assertEquals(await outcomeOf(code), outcome);
  }
});

test("a step's Rejection keeps its class, fields, detail and cause", async () => {
  class OutOfStock extends Rejection<{ cause: Error; left: number }> {
    override name = "OutOfStock";
    sku = "tea";
    response = new WeakMap();
  }
  await live(
    (_, { step }) => step("a", () => Promise.reject(new OutOfStock("None", { cause: new Error("422"), left: 0 }))),
    async (job) => {
      await job.start(1);
      const error = await assertRejects(() => job.result(), OutOfStock, "None");
      assertThrows(() => error.response, TypeError, "the class WeakMap");
      const { name, sku, detail, cause } = error;
      assertEquals(
        [name, sku, detail.left, detail.cause.message, `${cause}`],
        ["OutOfStock", "tea", 0, "422", "Error: 422"],
      );
    },
  );
});

test("an AggregateError of Rejections from Promise.any() counts as a Rejection, in a workflow and in a step", async () => {
  assertEquals(await outcomeOf((_, { step }) => Promise.any([step("a", refuse), step("b", refuse)])), "undone: No");
  const all = (...errors: Error[]): Code => (_, { step }) =>
    step("a", () => Promise.any(errors.map((one) => Promise.reject(one))));
  assertEquals(await outcomeOf(all(new Rejection("A"), new Rejection("B"))), "undone: A; B");
  assertStringIncludes(await outcomeOf(all(new Rejection("A"), new Error("503"))), "running: ");
});

test("a held workflow begins and retries no step", async () => {
  const tries: string[] = [];
  await live(async (_, { step, sleep }) => {
    await Promise.all([
      step("fails", () => Promise.reject(new Error(`${tries.push("fails")}`))),
      step("breaks", () => (tries.push("breaks"), sleep(1).catch(nothing))),
      sleep(1_000).then(() => step("later", () => tries.push("later"))),
    ]);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(86_400_000);
    const { kind, step } = await job.status();
    assertEquals([kind, step, tries], ["held", "breaks", ["fails", "breaks"]]);
  });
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
      'held: Cannot store the result of "a" of 10000002 characters: the limit is 1048576' +
      ". Store the data elsewhere, and pass its id",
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

const WRONG_CALLS: Record<string, [Code, string]> = {
  "an unknown option": [(_, { step }) => step("a", nothing, { label: "" } as never), 'has no option "label"'],
  "no tries": [(_, { step }) => step("a", nothing, { tries: 0 }), "tries must be >= 1"],
  "an invalid date": [(_, { sleepUntil }) => sleepUntil(new Date("soon")), "must be a finite number"],
  "an empty race": [(_, { race }) => race([]), "Cannot race"],
  "an invalid tag": [(_, { tag }) => Promise.resolve(tag({ count: 1 } as never)), "tag"],
  "an input that cannot be stored": [(_, { start }) => start(Jobs, "b", nothing), "the input"],
  "early: true": [(_, { cancel }) => Reflect.apply(cancel, null, [Jobs, "b", "", { early: true }]), "in a step"],
};

/** Code that takes any error of `code` for a failed payment. */
function catching(code: Code, effects: string[]): Code {
  return async (input, ctx) => {
    try {
      await code(input, ctx);
    } catch {
      await ctx.step("apologize", () => void effects.push("apology"));
    }
    await ctx.receive("note");
  };
}

for (const [name, [code, text]] of Object.entries(WRONG_CALLS)) {
  test(`a call with ${name} holds the workflow inside try, and its catch runs no step`, async () => {
    const effects: string[] = [];
    assertMatch(await outcomeOf(catching(code, effects)), new RegExp(`^held: .*${text}`));
    assertEquals(effects, []);
  });
}

test("a wrong argument within the stored history holds only if the history does not go on from its catch", async () => {
  const [wrong] = WRONG_CALLS["an unknown option"]!;
  const earlier: Record<string, Code> = { running: refuse, held: (_, { step }) => step("a", nothing) };
  for (const [expected, code] of Object.entries(earlier)) {
    const world = newWorld();
    await live(catching(code, []), (job, clock) => job.start(1).then(() => clock.advance(1_000)), world);
    const { kind, error = "" } = await live(catching(wrong, []), async (job, clock) => {
      await job.send({ type: "add", n: 1 });
      await job.pause().then(() => job.resume());
      await clock.advance(1_000);
      return await job.status();
    }, world);
    assertEquals({ kind, isNamed: error.includes('no option "label"') }, { kind: expected, isNamed: kind === "held" });
  }
});

test("a workflow can catch the TypeError of an iterator that it passes to map()", async () => {
  const code: Code = async (_, { map }) => {
    try {
      return await map(["no URL"].values().map((text) => new URL(text)), nothing);
    } catch (error) {
      return (error as Error).name;
    }
  };
  assertEquals(await outcomeOf(code), 'done: "TypeError"');
});
