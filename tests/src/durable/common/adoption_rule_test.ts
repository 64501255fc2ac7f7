// When an attempt may stand in for its own retry.

import { assertEquals } from "@std/assert";
import {
  isAwaitedAttempt,
  isCleanRestart,
  isNextClaim,
  type ServerFacts,
} from "../../../../src/durable/common/adoption_rule.ts";

const BEFORE: ServerFacts = { lineage: "a", hasRecovered: false, startedAt: 0, foundBeatAt: undefined, lastBeatAt: 50 };
const AFTER: ServerFacts = { lineage: "a", hasRecovered: false, startedAt: 60, foundBeatAt: 50, lastBeatAt: 61 };

const SERVERS: [what: string, before: Partial<ServerFacts>, after: Partial<ServerFacts>, isClean: boolean][] = [
  ["a clean restart", {}, {}, true],
  ["one after an earlier crash", { hasRecovered: true }, {}, true],
  ["one with a heartbeat whose answer was lost", {}, { foundBeatAt: 51 }, true],
  ["a crash or a standby", {}, { hasRecovered: true }, false],
  ["either, and then a clean restart", {}, { lineage: "b" }, false],
  ["a server that does not tell", { lineage: undefined }, { lineage: undefined }, false],
  ["an older copy", {}, { foundBeatAt: 49 }, false],
  ["a copy from before this node", {}, { foundBeatAt: undefined }, false],
  ["a copy whose heartbeat a repeated statement has replaced", {}, { foundBeatAt: 60.5 }, false],
];

Deno.test("only a clean restart of the same files counts", { permissions: "none" }, () => {
  for (const [what, before, after, isClean] of SERVERS) {
    assertEquals(isCleanRestart({ ...BEFORE, ...before }, { ...AFTER, ...after }), isClean, what);
  }
});

Deno.test("only the very next claim counts, with all that was confirmed", { permissions: "none" }, () => {
  const claims = [[4, 9], [4, 10], [4, 8], [3, 9], [5, 9]] as const;
  const verdicts = claims.map(([epoch, position]) => isNextClaim({ epoch: 3, position: 9 }, { epoch, position }));
  assertEquals(verdicts, [true, true, false, false, false]);
});

Deno.test("only the very attempt counts that the history waits for", { permissions: "none" }, () => {
  const awaited = [["a", 2], ["a", 3], ["b", 2]] as const;
  const attempt = { idempotencyKey: "a", number: 2 };
  const verdicts = awaited.map(([idempotencyKey, number]) => isAwaitedAttempt(attempt, { idempotencyKey, number }));
  assertEquals(verdicts, [true, false, false]);
});
