// Needs its own isolate: it measures memory.

import { assert, assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import { DEAD_LETTERS_MAX, FAILED_ACTORS_MAX, FAILURES_MAX } from "../../../src/observer/limits.ts";
import { Troubles } from "../../../src/observer/troubles.ts";
import type { AnyAddr, AnyMessage } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { heavyTest } from "../../support/long.ts";
import { collect } from "../../support/garbage.ts";

const at = (id: string): AnyAddr => ({ id }) as AnyAddr;
const unused = (): never => {
  throw new Error("it has not ended");
};

test("the observer records a dead letter's target, type and reason, but never its content", () => {
  const troubles = new Troubles(unused);
  const message = { type: "login", password: "secret" } as AnyMessage;
  troubles.heard({ kind: "dead-letter", addr: at("/a"), message, reason: "closed" });
  const [letter] = troubles.deadLetters.list();
  assertAlmostEquals(letter!.at, Date.now(), 10_000);
  assertEquals({ ...letter, at: 0 }, { at: 0, id: "/a", type: "login", reason: "closed" });
  assert(!JSON.stringify(troubles.deadLetters.list()).includes("secret"));
});

test("the observer records each failure as text, and the latest for each actor", () => {
  const troubles = new Troubles(unused);
  for (const [id, error] of [["/a", "one"], ["/b", "two"], ["/a", "three"]] as const) {
    troubles.heard({ kind: "failed", addr: at(id), error: new Error(error) });
  }
  assertEquals(troubles.failures.list().map(({ id, error }) => `${id} ${error}`), [
    "/a Error: three",
    "/b Error: two",
    "/a Error: one",
  ]);
  assertEquals(troubles.lastFailureOf("/a")?.error, "Error: three");
  assertEquals(troubles.lastFailureOf("/c"), undefined);
});

test("the observer's failure log counts restarts and ignores blocked events", () => {
  const troubles = new Troubles(unused);
  troubles.heard({ kind: "restarted", addr: at("/a") });
  troubles.heard({ kind: "blocked", from: undefined, to: at("/a"), waitedMs: 5_000 });
  assertEquals([troubles.restarts, troubles.failures.total, troubles.deadLetters.total], [1, 0, 0]);
});

test("the observer's failure log never throws for an unreadable error or message", () => {
  const troubles = new Troubles(unused);
  const hostile = {
    get type(): string {
      throw new Error("no");
    },
    toString: unused,
  };
  troubles.heard({ kind: "failed", addr: at("/a"), error: hostile });
  troubles.heard({ kind: "dead-letter", addr: at("/a"), message: hostile, reason: "refused" });
  troubles.heard({ kind: "dead-letter", addr: at("/a"), message: undefined as never, reason: "refused" });
  assertEquals(troubles.deadLetters.list().map(({ type }) => type), ["undefined", "(unreadable)"]);
  assertEquals(troubles.failures.list().map(({ error }) => error), ["(the thrown value cannot be shown)"]);
});

test("the observer's failure log keeps a bounded number of entries and counts all", () => {
  const troubles = new Troubles(unused);
  const count = FAILED_ACTORS_MAX + 1;
  const long = "x".repeat(10_000);
  for (let n = 0; n < count; n++) {
    // The first one fails once more before there are too many, so it is not the one that goes.
    if (n === count - 1) troubles.heard({ kind: "failed", addr: at("/0"), error: "again" });
    troubles.heard({ kind: "failed", addr: at(`/${n}`), error: `${n} ${long}` });
    troubles.heard({ kind: "dead-letter", addr: at(`/${n}${long}`), message: { type: long }, reason: "closed" });
  }
  const [letters, failures] = [troubles.deadLetters.list(), troubles.failures.list()];
  assertEquals([letters.length, failures.length], [DEAD_LETTERS_MAX, FAILURES_MAX]);
  assertEquals([troubles.deadLetters.total, troubles.failures.total], [count, count + 1]);
  assert(JSON.stringify([letters, failures]).length < 400_000);
  assertEquals(troubles.lastFailureOf("/0")?.error, "again");
  assertEquals(troubles.lastFailureOf("/1"), undefined);
  assertEquals(troubles.lastFailureOf("/2")?.error.slice(0, 2), "2 ");
});

test("the observer's failure log calls its callback when the system ends", () => {
  let ends = 0;
  const troubles = new Troubles(() => ends++);
  troubles.closed();
  assertEquals(ends, 1);
});

heavyTest("the observer's failure log does not retain the large strings that it has truncated", () => {
  const heapBytes = () => {
    collect();
    return Deno.memoryUsage().heapUsed;
  };
  const troubles = new Troubles(unused);
  const large = (n: number) => new TextDecoder().decode(new Uint8Array(200_000).fill(65 + n % 26)) + n;
  const before = heapBytes();
  for (let n = 0; n < 200; n++) {
    troubles.heard({ kind: "failed", addr: at(`/${n}`), error: new Error(large(n)) });
    troubles.heard({ kind: "failed", addr: at(large(n).slice(100, 200)), error: `near ${large(n).slice(100, 200)}` });
    troubles.heard({ kind: "dead-letter", addr: at(large(n)), message: { type: large(n) }, reason: "closed" });
  }
  // All that is shown is less than 1 MB; the texts it was made of are 160.
  assertLess(heapBytes() - before, 5_000_000);
  assertEquals(troubles.failures.list()[0]!.error.length, 105);
});
