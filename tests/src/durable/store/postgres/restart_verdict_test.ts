import { assertEquals } from "@std/assert";
import {
  isCleanRestart,
  type LastBeat,
  type Restart,
  verdictOf,
} from "../../../../../src/durable/store/postgres/restart_verdict.ts";

Deno.test("A restart is clean only if every fact says so", { permissions: "none" }, () => {
  const last: LastBeat = { run: "1", at: 50, lineage: "a" };
  const restart: Restart = { after: "1", lineage: "a", hasRecovered: false, beatAt: 50 };
  const table: [string, Partial<LastBeat>, Partial<Restart>, boolean][] = [
    ["a clean restart", {}, {}, true],
    ["the answer to a later heartbeat was lost", {}, { beatAt: 51 }, true],
    ["a crash", {}, { hasRecovered: true }, false],
    ["a crash or a promotion, and then a clean restart", {}, { lineage: "b" }, false],
    ["a server that does not tell", { lineage: undefined }, { lineage: undefined }, false],
    ["a copy from an earlier shutdown", {}, { beatAt: 49 }, false],
    ["a copy from before this node", {}, { beatAt: undefined }, false],
    ["the run before it got no heartbeat", {}, { after: "2" }, false],
  ];
  for (const [name, remembered, found, isClean] of table) {
    assertEquals(isCleanRestart({ ...last, ...remembered }, { ...restart, ...found }), isClean, name);
  }
});

Deno.test("Claims outlast a restart only if all nodes agree in time", { permissions: "none" }, () => {
  const table = [
    [["yes"], 0, "keep claims"],
    [["yes", "yes"], 5_000, "keep claims"],
    [["yes", "pending"], 4_999, "wait"],
    [["yes", "pending"], 5_000, "end claims"],
    [["yes", "pending", "no"], 0, "end claims"],
  ] as const;
  for (const [votes, ms, verdict] of table) assertEquals(verdictOf(votes, ms), verdict, `${votes} after ${ms} ms`);
});
