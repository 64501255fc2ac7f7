import { assertEquals, assertLess, assertNotEquals } from "@std/assert";
import type { LogRecord, UnobservedFailure } from "../../../../../mod.ts";
import {
  framesOf,
  occurrenceOf,
  occurrenceOfFailure,
  Origins,
} from "../../../../../src/actor/runtime/reporting/occurrences.ts";
import { test } from "../../../../support/pure.ts";

const FIREFOX = ["parseRow@https://shop.example/main.js:3:9", "async*read@https://shop.example/@fs/rows.js:7:1"];
const SAFARI = ["@https://shop.example/main.js:3:9", "module code@https://shop.example/main.js:9:4"];
const LIKE_A_FRAME = "s3cret@mail.example:25:1";

/** An error with the given stack. Without one, it has the stack of V8 when no frames are recorded. */
function errorOf(fields: { name?: string; message: unknown; stack?: string }): Error {
  const error = Object.assign(new Error(), fields);
  error.stack = fields.stack ?? `${error}`;
  return error;
}

test("framesOf() returns the frames of Firefox and Safari that have a place in the source", () => {
  assertEquals(framesOf(errorOf({ message: "Damaged", stack: `${FIREFOX.join("\n")}\n` })), FIREFOX);
  assertEquals(framesOf(errorOf({ message: "Damaged", stack: ["map@[native code]", ...SAFARI].join("\n") })), SAFARI);
});

test("framesOf() returns whole frames of Firefox when the message is empty, a part of a frame, or no string", () => {
  for (const message of ["", "parseRow", "main.js", 3]) {
    assertEquals(framesOf(errorOf({ message, stack: FIREFOX.join("\n") })), FIREFOX);
  }
});

test("framesOf() leaves the constructors of the error out of a stack of Firefox", () => {
  class NotFound extends Error {}
  const error = new NotFound("No coupon");
  const constructors = ["AppError", "HttpError", "NotFound"].map((name) => `${name}@https://shop.example/main.js:1:1`);
  error.stack = [...constructors, ...FIREFOX].join("\n");
  assertEquals(framesOf(error), FIREFOX);
});

test("framesOf() leaves the constructors out of a stack of Safari if the error's class has none of its own", () => {
  class NotFound extends Error {}
  const error = new NotFound("No coupon");
  error.stack = ["HttpError@https://shop.example/main.js:1:1", "NotFound@", ...SAFARI].join("\n");
  assertEquals(framesOf(error), SAFARI);
});

test("framesOf() returns the frames of Firefox for a handler whose name has a colon", () => {
  const frames = ["user:login@https://shop.example/main.js:3:9", ...FIREFOX];
  assertEquals(framesOf(errorOf({ message: "Denied", stack: frames.join("\n") })), frames);
});

test("framesOf() returns no part of a message that was redacted after V8 had written the stack", () => {
  const error = errorOf({ name: "@shop/db", message: `Cannot connect\n${LIKE_A_FRAME}` });
  error.message = "Cannot connect";
  assertEquals(framesOf(error), []);
});

test("framesOf() returns at most ten frames of Firefox", () => {
  assertEquals(framesOf(errorOf({ message: "Deep", stack: `${FIREFOX[0]}\n`.repeat(50) })).length, 10);
});

test("framesOf() returns no part of the message when a stack of V8 has no frames", () => {
  for (const name of ["Error", "@shop/BadKey", ""]) {
    for (const message of [LIKE_A_FRAME, `Cannot reach ${LIKE_A_FRAME}`, `ada@mail.example\n${LIKE_A_FRAME}`]) {
      assertEquals(framesOf(errorOf({ name, message })), [], `${name}: ${message}`);
    }
  }
});

test("framesOf() returns only the frames of V8 when the name or the message has an @", () => {
  const frame = "at findOrder (file:///shop/@orders/find.ts:3:9)";
  for (const name of ["@shop/NotFound", ""]) {
    const error = errorOf({ name, message: `${LIKE_A_FRAME}\n    at forged` });
    error.stack += `\n    ${frame}`;
    assertEquals(framesOf(error), [frame]);
  }
});

test("errors with stacks of Firefox are grouped by where they were thrown, and not by their messages", () => {
  const placeOf = (message: string, frames: readonly string[]): string => {
    const error = errorOf({ message, stack: frames.join("\n") });
    const record: LogRecord = { level: "error", code: "actor-failed", subject: "/rows", message, error };
    return occurrenceOf(record).place;
  };
  assertEquals(placeOf("Row 1", FIREFOX), placeOf("Row 2", FIREFOX));
  assertNotEquals(placeOf("Row 1", FIREFOX), placeOf("Row 1", FIREFOX.slice(1)));
});

test("a storm of one failure has few of its stacks read, and a second origin with its text is still found", () => {
  const origins = new Origins();
  let reads = 0;
  const placeOf = (file: string): string => {
    const stack = `Error: Down\n    at load (file:///${file}:1:1)`;
    const error = Object.defineProperty(new Error("Down"), "stack", { get: () => (reads++, stack) });
    const failure = { addr: { id: "/shop" }, error, isFatal: false } as unknown as UnobservedFailure;
    return occurrenceOfFailure(failure, {}, origins).place;
  };
  const first = new Set(Array.from({ length: 10_000 }, () => placeOf("a.ts")));
  assertLess(reads, 1_000);
  const both = new Set(Array.from({ length: 400 }, (_, n) => placeOf(n % 2 === 0 ? "a.ts" : "b.ts")));
  assertEquals({ first: first.size, both: both.size }, { first: 1, both: 2 });
});
