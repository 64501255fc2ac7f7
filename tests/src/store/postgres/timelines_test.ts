import { assertEquals } from "@std/assert";
import { FALSE_REPLAY_POSITION, ServerTimelines } from "../../../../src/store/postgres/timelines.ts";
import { test } from "../../../support/pure.ts";

/** A response: its timeline, its backend, and the current timeline at its request, if that is not today's. */
type Response = readonly [timeline: string, backend: string, before?: string];

function follow(...responses: Response[]) {
  let fallbacks = 0;
  const timelines = new ServerTimelines(() => fallbacks++);
  timelines.followRecoveries();
  const faults = responses.map(([timeline, backend, before = timelines.current]) =>
    timelines.follow({ timeline, backend }, before)
  );
  const last = faults.at(-1) === FALSE_REPLAY_POSITION ? "repeated" : faults.at(-1)?.outcome ?? "used";
  return { last, current: timelines.current, fallbacks };
}

test("a new position from a new backend is a recovery", () => {
  assertEquals(follow(["1 A", "10"], ["1 B", "11"]), { last: "used", current: "1 B", fallbacks: 0 });
});

test("a new position from a known backend makes the store fall back, once", () => {
  const outcome = follow(["1 A", "10"], ["1 B", "10"], ["1 C", "10"]);
  assertEquals(outcome, { last: "repeated", current: "1 A", fallbacks: 1 });
});

test("a position that changes all the time makes the store fall back, although a pooler rotates the backends", () => {
  const round = Array.from({ length: 60 }, (_, backend): Response => [`1 P${backend}`, `${backend}`]);
  assertEquals(follow(...round, ["1 Q", "0"]), { last: "repeated", current: "1 P59", fallbacks: 1 });
});

test("only a refusal that names a function of the probe makes the store fall back", () => {
  const timelines = new ServerTimelines(() => {});
  timelines.followRecoveries();
  const fallsBack = (outcome: "lost" | "failed", message: string) =>
    timelines.fallsBackAfter({ outcome, code: undefined, cause: new Error(message) });
  assertEquals(fallsBack("failed", "permission denied for table shard"), false);
  assertEquals(fallsBack("lost", "the connection broke in pg_last_wal_replay_lsn"), false);
  assertEquals(fallsBack("failed", "permission denied for function pg_last_wal_replay_lsn"), true);
});

test("an earlier position that comes back makes the store fall back", () => {
  const outcome = follow(["1 A", "10"], ["1 B", "11"], ["1 A", "10"]);
  assertEquals(outcome, { last: "repeated", current: "1 B", fallbacks: 1 });
});

test("a late response from before a recovery is refused, without a fallback", () => {
  const outcome = follow(["1 A", "10"], ["1 B", "11"], ["1 A", "10", "1 A"]);
  assertEquals(outcome, { last: "misdirected", current: "1 B", fallbacks: 0 });
});

test("the promotion of a standby is no reason to fall back", () => {
  assertEquals(follow(["1 ", "10"], ["1 A", "10"]), { last: "used", current: "1 A", fallbacks: 0 });
});

test("a backend's id may be reused after a restart, or long before a recovery", () => {
  assertEquals(follow(["1 A", "10"], ["2 B", "10"]), { last: "used", current: "2 B", fallbacks: 0 });
  const many = Array.from({ length: 30 }, (_, backend): Response => ["1 A", `${backend}`]);
  assertEquals(follow(...many, ["1 B", "0"]), { last: "used", current: "1 B", fallbacks: 0 });
  const outcome = follow(["1 A", "10"], ["2 B", "11"], ["2 C", "10"]);
  assertEquals(outcome, { last: "used", current: "2 C", fallbacks: 0 });
});

test("a former primary stays refused after it has recovered from a crash", () => {
  const outcome = follow(["1 A", "10"], ["2 B", "20"], ["1 C", "11"]);
  assertEquals(outcome, { last: "misdirected", current: "2 B", fallbacks: 0 });
});
