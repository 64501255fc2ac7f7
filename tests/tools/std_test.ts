// The stand-ins under .ci/std/ must behave as the packages they stand for: every other test trusts them. These tests
// must pass with the real packages too, so they leave out where a stand-in is stricter: `equal` about the length of a
// sparse array, and `assertObjectMatch` about further elements, buffers and getters.

import {
  assert,
  assertAlmostEquals,
  assertEquals,
  assertExists,
  assertFalse,
  assertGreater,
  assertGreaterOrEqual,
  assertInstanceOf,
  AssertionError,
  assertLess,
  assertLessOrEqual,
  assertMatch,
  assertNotEquals,
  assertNotInstanceOf,
  assertNotMatch,
  assertNotStrictEquals,
  assertObjectMatch,
  assertRejects,
  assertStrictEquals,
  assertStringIncludes,
  assertThrows,
  equal,
  fail,
  unreachable,
} from "@std/assert";
import { abortable, deadline, delay } from "@std/async";
import { TextLineStream, toText } from "@std/streams";

class Named {
  readonly name = "n";
}

class Secret {
  readonly #value: unknown;
  constructor(value: unknown) {
    this.#value = value;
  }
  get value() {
    return this.#value;
  }
}

const bufferOf = (...bytes: number[]) => new Uint8Array(bytes).buffer;
/** Errors that are made in one place have the same stack. */
const errorsWith = (...causes: unknown[]) => causes.map((cause) => new Error("a", { cause })) as [Error, Error];

function selfCaused(): Error {
  const error = new Error("a");
  return Object.assign(error, { cause: error, stack: "" });
}

const loop: { self?: unknown } = {};
loop.self = loop;
const sameLoop: { self?: unknown } = {};
sameLoop.self = sameLoop;

Deno.test("equal() is true for deeply equal values", () => {
  const pairs: [unknown, unknown][] = [
    [NaN, NaN],
    [0, -0],
    [[1, [2]], [1, [2]]],
    [{ a: 1, b: 2 }, { b: 2, a: 1 }],
    [Object.create(null), {}],
    [new Map([[{ k: 1 }, 1]]), new Map([[{ k: 1 }, 1]])],
    [new Set([1, 2]), new Set([2, 1])],
    [new Date(5), new Date(5)],
    [/a/g, /a/g],
    [new Uint8Array([1]), new Uint8Array([1])],
    [loop, sameLoop],
    [{ a: [0] }, { a: [-0] }],
    [bufferOf(1, 2), bufferOf(1, 2)],
    [new URL("http://a/b"), new URL("http://a/b")],
    [new Secret({ a: 1 }), new Secret({ a: 1 })],
    [new Set([new Secret(1), new Secret(2)]), new Set([new Secret(2), new Secret(1)])],
    errorsWith({ code: 1 }, { code: 1 }),
    [selfCaused(), selfCaused()],
  ];
  for (const [a, b] of pairs) assertStrictEquals(equal(a, b), true, Deno.inspect([a, b]));
});

Deno.test("equal() is false for values that differ", () => {
  const pairs: unknown[][] = [
    [1, "1"],
    [1, 1n],
    [null, undefined],
    [{ a: undefined }, {}],
    [{ a: undefined }, { b: undefined }],
    [[1, 2], [2, 1]],
    [new Named(), { name: "n" }],
    [new Map([[1, 1]]), new Map([[1, 2]])],
    [new Set([{ a: 1 }]), new Set([{ a: 2 }])],
    [new Error("a"), new Error("b")],
    [new Uint8Array([1]), new Uint8Array([2])],
    [() => 1, () => 1],
    [[], {}],
    [{ [Symbol.iterator]: 1 }, { [Symbol.iterator]: 2 }],
    [JSON.parse('{"__proto__":1}'), JSON.parse('{"__proto__":2}')],
    [new (class {})(), new (class {})()],
    [bufferOf(1, 2), bufferOf(1, 3)],
    [bufferOf(0), bufferOf(0, 0)],
    [new DataView(bufferOf(1)), new DataView(bufferOf(2))],
    [new Uint8Array([1]), new Int8Array([1])],
    [new Date(5), new Date(6)],
    [/a/g, /a/i],
    [new URL("http://a/b"), new URL("http://a/c")],
    [new URLSearchParams("a=1"), new URLSearchParams("a=2")],
    [new WeakRef(loop), new WeakRef(Named)],
    [new Secret(1), new Secret(2)],
    errorsWith(1, 2),
    errorsWith(...errorsWith(1, 2)),
    [[1], [2]].map((errors) => new AggregateError(errors)),
    ["AbortError", "TimeoutError"].map((name) => new DOMException("a", name)),
    ["here", "there"].map((stack) => Object.assign(new Error("a"), { stack })),
  ];
  for (const [a, b] of pairs) assertDiffers(a, b);
});

/** The values must differ wherever they are. */
function assertDiffers(a: unknown, b: unknown): void {
  const places: ((value: unknown) => unknown)[] = [
    (value) => value,
    (value) => [{ value }],
    (value) => new Set([value]),
    (value) => new Map([[1, value]]),
    (value) => new Map([[value, 1]]),
    (value) => new Secret(value),
  ];
  for (const place of places) {
    assertThrows(() => assertEquals(place(a), place(b)), AssertionError, "not equal", Deno.inspect(place([a, b])));
  }
}

Deno.test({
  name: "equal() compares Temporal values",
  ignore: !("Temporal" in globalThis),
  fn() {
    const makers = [
      (n: number) => Temporal.Duration.from({ seconds: n }),
      (n: number) => Temporal.Instant.fromEpochMilliseconds(n),
      (n: number) => new Temporal.PlainDate(2030, 1, n),
      (n: number) => new Temporal.ZonedDateTime(0n, `+0${n}:00`),
    ];
    for (const make of makers) {
      assertEquals(make(1), make(1));
      assertDiffers(make(1), make(2));
    }
  },
});

Deno.test("equal() refuses weak collections, and does not look into an object that is on both sides", () => {
  assertThrows(() => equal(new WeakMap(), new WeakMap()), TypeError, "WeakMap");
  const shared = new Secret(new WeakSet());
  Object.defineProperty(shared, "trap", { get: unreachable });
  assertEquals([shared], [shared]);
});

Deno.test("assertObjectMatch() looks only at own properties, and matches an array only with an array", () => {
  assertObjectMatch(new RangeError("far"), { message: "far" });
  assertObjectMatch({ list: [{ a: 1, b: 2 }], more: 1 }, { list: [{ a: 1 }] });
  const pairs: [unknown, unknown][] = [
    [Object.create({ a: 1 }), { a: 1 }],
    [new RangeError("far"), { name: "RangeError" }],
    [new Secret(1), { value: 1 }],
    [{ 0: "a", length: 1 }, ["a"]],
    [["a"], ["a", "b"]],
    [["a", "b"], ["b", "a"]],
    [[{ a: 1 }], [{ a: 2 }]],
    [null, {}],
  ];
  for (const [actual, expected] of pairs) {
    assertThrows(() => assertObjectMatch({ it: actual }, { it: expected }), AssertionError, "not equal");
  }
});

Deno.test("an assertion that holds does nothing", () => {
  assert(1);
  assertFalse("");
  assertEquals({ a: [1] }, { a: [1] });
  assertNotEquals<unknown>(1, 2);
  assertStrictEquals(NaN, NaN);
  assertNotStrictEquals({}, {});
  assertAlmostEquals(0.1 + 0.2, 0.3);
  assertExists(0);
  assertInstanceOf(new Named(), Named);
  assertNotInstanceOf({}, Named);
  assertStringIncludes("actor", "act");
  assertMatch("actor", /^act/);
  assertNotMatch("actor", /x/);
  assertObjectMatch({ a: 1, b: { c: 2, d: 3 } }, { b: { c: 2 } });
  assertGreater(2, 1);
  assertGreaterOrEqual(2, 2);
  assertLess(1, 2);
  assertLessOrEqual(2, 2);
});

Deno.test("an assertion that does not hold throws AssertionError", () => {
  const failing: (() => void)[] = [
    () => assert(0),
    () => assertFalse(1),
    () => assertEquals({ a: [1] }, { a: [2] }),
    () => assertNotEquals([1], [1]),
    () => assertStrictEquals({}, {}),
    () => assertNotStrictEquals(1, 1),
    () => assertAlmostEquals(0.1, 0.2),
    () => assertExists(null),
    () => assertInstanceOf({}, Named),
    () => assertNotInstanceOf(new Named(), Named),
    () => assertStringIncludes("actor", "x"),
    () => assertMatch("actor", /x/),
    () => assertNotMatch("actor", /^act/),
    () => assertObjectMatch({ a: 1 }, { b: undefined }),
    () => assertGreater(1, 1),
    () => assertGreaterOrEqual(1, NaN),
    () => assertLess(1, 1),
    () => assertLessOrEqual(2, 1),
    () => fail(),
    () => unreachable(),
  ];
  for (const run of failing) assertThrows(run, AssertionError);
});

Deno.test("assertThrows() returns the error and checks its class and message", () => {
  const error = new RangeError("too far");
  const throwing = (): never => {
    throw error;
  };
  assertStrictEquals(assertThrows(throwing, RangeError, "far"), error);
  assertThrows(() => assertThrows(() => 1), AssertionError, "Expected function to throw");
  assertThrows(() => assertThrows(throwing, TypeError), AssertionError, "RangeError");
  assertThrows(() => assertThrows(throwing, RangeError, "near"), AssertionError, "near");
});

Deno.test("assertRejects() returns the reason and refuses what does not reject", async () => {
  const error = new RangeError("too far");
  assertStrictEquals(await assertRejects(() => Promise.reject(error), RangeError, "far"), error);
  await assertRejects(() => assertRejects(() => Promise.resolve()), AssertionError, "Expected function to reject");
  await assertRejects(() => assertRejects(() => Promise.reject(error), TypeError), AssertionError);
  const throwing = (): never => {
    throw error;
  };
  await assertRejects(() => assertRejects(throwing), AssertionError, "Function throws when expected to reject");
});

Deno.test("delay() waits, and ends early when its signal aborts", async () => {
  await delay(1);
  const controller = new AbortController();
  const waiting = delay(60_000, { signal: controller.signal });
  controller.abort(new RangeError("enough"));
  await assertRejects(() => waiting, RangeError, "enough");
  await assertRejects(() => delay(1, { signal: AbortSignal.abort() }), DOMException);
});

Deno.test("deadline() settles in time or rejects with TimeoutError", async () => {
  assertEquals(await deadline(Promise.resolve(5), 60_000), 5);
  await assertRejects(() => deadline(Promise.reject(new RangeError("no")), 60_000), RangeError);
  const never = Promise.withResolvers<void>().promise;
  assertEquals((await assertRejects(() => deadline(never, 1), DOMException)).name, "TimeoutError");
  await assertRejects(() => deadline(never, 60_000, { signal: AbortSignal.abort() }), DOMException);
  await assertRejects(() => abortable(never, AbortSignal.abort(new RangeError("no"))), RangeError);
});

async function linesOf(chunks: string[], options?: { allowCR: boolean }): Promise<string[]> {
  return await Array.fromAsync(ReadableStream.from(chunks).pipeThrough(new TextLineStream(options)));
}

Deno.test("TextLineStream splits at LF and CRLF, wherever the chunks end", async () => {
  assertEquals(await linesOf(["a\nb\r\nc"]), ["a", "b", "c"]);
  assertEquals(await linesOf(["a", "b\r", "\nc\r", "d\n\n"]), ["ab", "c\rd", ""]);
  assertEquals(await linesOf([..."one\r\ntwo\n"]), ["one", "two"]);
  assertEquals(await linesOf([]), []);
  assertEquals(await linesOf(["a\r"]), ["a\r"]);
});

Deno.test("TextLineStream splits at CR too when allowed", async () => {
  assertEquals(await linesOf(["a\rb\r\nc\nd\r"], { allowCR: true }), ["a", "b", "c", "d"]);
  assertEquals(await linesOf(["a\r", "\nb\r", "c"], { allowCR: true }), ["a", "b", "c"]);
});

Deno.test("toText() decodes bytes across chunks", async () => {
  const bytes = [...new TextEncoder().encode("hé\nho")].map((byte) => new Uint8Array([byte]));
  assertEquals(await toText(ReadableStream.from(bytes)), "hé\nho");
  assertEquals(await toText(ReadableStream.from(["a", "b"])), "ab");
});
