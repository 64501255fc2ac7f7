import { assert, assertEquals, assertRejects, assertStrictEquals, assertStringIncludes } from "@std/assert";
import type { ClusterEvent } from "../../../cluster/node/events.ts";
import { Joining } from "../../../cluster/node/joining.ts";
import { JOIN_RETRY_MAX_MS, OTHER_SEEDS_MS } from "../../../cluster/node/limits.ts";
import { JoinError } from "../../../cluster/mod.ts";
import { type LogRecord, setLogger } from "../../../mod.ts";
import { ConnectError, HandshakeError, type HandshakeErrorCode } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { type Lookup, Seeds } from "../../../cluster/node/seeds.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { CountingSignal, watch } from "../../support/signals.ts";

const permissions = "none";

/** A join in virtual time; the test plays the seeds. */
function stage(
  given: readonly string[] = ["a:1", "b:1"],
  options: { firstAfterMs?: number; ownAddress?: string; lookup?: Lookup } = {},
) {
  const clock = new ManualClock();
  const seeds = new Seeds({ seeds: given, lookup: options.lookup, clock });
  const asked: string[] = [];
  const events: ClusterEvent[] = [];
  const ask = (addrs: readonly string[]) => asked.push(`${clock.now()}: ${addrs.join(" ")}`);
  const joining = new Joining({ seeds, clock, ask, emit: (event) => events.push(event), ...options });
  return { clock, asked, events, joining };
}

function handshakeError(code: HandshakeErrorCode): ConnectError {
  return new ConnectError("Cannot connect", { cause: new HandshakeError(code, `it is the ${code}`) });
}

Deno.test({
  name: "a join contacts all seeds concurrently with backoff, and finishes once synced and caught up",
  permissions,
  async fn() {
    const { clock, asked, events, joining } = stage();
    await clock.advance(1_500);
    assertEquals(asked.splice(0), ["0: a:1 b:1", "200: a:1 b:1", "600: a:1 b:1", "1400: a:1 b:1"]);
    await clock.advance(60_000);
    const [last, before] = asked.slice(-2).map((line) => Number(line.split(":")[0])).reverse();
    assertEquals(last! - before!, JOIN_RETRY_MAX_MS);
    joining.caughtUp();
    joining.synced("b:1");
    joining.synced("a:1");
    asked.length = 0;
    const state = watch(joining.finish());
    await clock.advance(60_000);
    assertEquals([state.ended, events, asked], ["pending", [], []]);
    joining.caughtUp();
    joining.caughtUp();
    await joining.finish();
    await clock.advance(60_000);
    assertEquals([events, asked], [[{ kind: "joined", seed: "b:1" }], []]);
  },
});

Deno.test({
  name: "a join reports an unreachable seed with its retry delay, but not non-seeds or late failures",
  permissions,
  async fn() {
    const { clock, events, joining } = stage();
    const error = new Error("refused");
    joining.failed("a:1", error);
    await clock.advance(50);
    joining.failed("b:1", error);
    joining.failed("stranger:1", error);
    await clock.advance(200);
    joining.failed("a:1", error);
    assertEquals(
      events.map((event) => event.kind === "unreachable" ? [event.addr, event.error, event.retryInMs] : event),
      [["a:1", error, 200], ["b:1", error, 150], ["a:1", error, 350]],
    );
    joining.synced("b:1");
    joining.failed("a:1", error);
    assertEquals(events.length, 3);
    joining.caughtUp();
    joining.failed("a:1", error);
    assertEquals(events.slice(3), [{ kind: "joined", seed: "b:1" }]);
  },
});

Deno.test({
  name: "a seed's refusal rejects the join and stops all retries",
  permissions,
  async fn() {
    const { clock, asked, joining } = stage();
    const done = joining.finish();
    joining.refused("stranger:1", "cluster", "no");
    joining.refused("a:1", "cluster", "this is another cluster");
    joining.refused("b:1", "cluster", "too late");
    const error = await assertRejects(() => done, JoinError, "Cannot join through a:1: this is another cluster");
    assertEquals(error.code, "cluster");
    asked.length = 0;
    await clock.advance(60_000);
    joining.synced("b:1");
    joining.caughtUp();
    assertEquals(asked, []);
  },
});

Deno.test({
  name: "a join ignores a refusal after another seed has answered, but can still be cancelled",
  permissions,
  async fn() {
    const { clock, asked, joining } = stage();
    joining.synced("b:1");
    joining.refused("a:1", "cluster", "no");
    joining.metSelf("a:1", true);
    const done = joining.finish();
    const state = watch(done);
    await clock.settle();
    assertEquals([state.ended, asked], ["pending", ["0: a:1 b:1"]]);
    joining.giveUp(new Error("left"));
    await assertRejects(() => done, Error, "left");
    assertEquals(asked, ["0: a:1 b:1", "0: "]);
  },
});

Deno.test({
  name: "a handshake that fails for its key or its version ends the join; for any other reason the seed is tried again",
  permissions,
  async fn() {
    for (const [code, told] of [["key", "key"], ["version", "cluster"]] as const) {
      const { joining } = stage();
      const cause = handshakeError(code);
      joining.failed("a:1", cause);
      const error = await assertRejects(() => joining.finish(), JoinError, `it is the ${code}`);
      assertEquals(error.code, told);
      assertStrictEquals(error.cause, cause);
    }
    const { clock, events, joining } = stage();
    for (const code of ["closing", "connections", "closed", "malformed", "epoch"] as const) {
      joining.failed("a:1", handshakeError(code));
    }
    joining.failed("a:1", undefined);
    const state = watch(joining.finish());
    await clock.settle();
    assertEquals([events.length, state.ended], [6, "pending"]);
  },
});

Deno.test({
  name: "a join drops a seed that is the node itself, and starts a new cluster if none remains",
  permissions,
  async fn() {
    const { clock, asked, events, joining } = stage();
    joining.metSelf("stranger:1", true);
    joining.metSelf("a:1", true);
    await clock.advance(200);
    assertEquals(asked, ["0: a:1 b:1", "0: b:1", "200: b:1"]);
    const state = watch(joining.finish());
    await clock.settle();
    assertEquals(state.ended, "pending");
    joining.metSelf("b:1", true);
    await clock.advance(60_000);
    assertEquals([state.ended, asked.slice(3), events], [undefined, ["200: "], []]);
    joining.metSelf("b:1", true);
  },
});

Deno.test({
  name: "a pending join rejects on abort or giveUp(), and leaks no listener",
  permissions,
  async fn() {
    const aborted = stage();
    const signal = new CountingSignal();
    const done = aborted.joining.finish(signal.signal);
    signal.abort(new Error("enough"));
    await assertRejects(() => done, Error, "enough");
    assertEquals([signal.listeners, aborted.asked], [0, ["0: a:1 b:1", "0: "]]);
    const other = stage();
    const given = other.joining.finish(new AbortController().signal);
    other.joining.giveUp(new Error("left"));
    other.joining.giveUp(new Error("twice"));
    await assertRejects(() => given, Error, "left");
    await other.clock.runUntilIdle();
    assertEquals(other.asked, ["0: a:1 b:1", "0: "]);
  },
});

Deno.test({
  name: "after one seed answers, a join waits up to half a second for the others",
  permissions,
  async fn() {
    // Nodes that start together find each other before one that runs has answered.
    const { clock, events, joining } = stage(["young:1", "old:1", "gone:1"]);
    const state = watch(joining.finish());
    joining.synced("young:1");
    joining.caughtUp();
    joining.failed("gone:1", new Error("refused"));
    await clock.advance(100);
    assertEquals([state.ended, events], ["pending", []]);
    joining.synced("old:1");
    await clock.advance(1_000);
    assertEquals([state.ended, events], ["pending", []]);
    joining.caughtUp();
    await clock.settle();
    assertEquals([state.ended, events], [undefined, [{ kind: "joined", seed: "young:1" }]]);

    const late = stage(["young:1", "unplugged:1"]);
    const waiting = watch(late.joining.finish());
    late.joining.synced("young:1");
    late.joining.caughtUp();
    await late.clock.advance(OTHER_SEEDS_MS - 1);
    assertEquals(waiting.ended, "pending");
    await late.clock.advance(1);
    assertEquals([waiting.ended, late.events], [undefined, [{ kind: "joined", seed: "young:1" }]]);
    await late.clock.runUntilIdle();
  },
});

Deno.test({
  name: "a synced join finishes as soon as the last pending seed refuses, fails or is the node itself",
  permissions,
  async fn() {
    for (const end of ["refused", "failed", "metSelf"] as const) {
      const { clock, joining } = stage();
      const state = watch(joining.finish());
      joining.synced("a:1");
      joining.caughtUp();
      await clock.settle();
      assertEquals(state.ended, "pending");
      if (end === "refused") joining.refused("b:1", "cluster", "no");
      else if (end === "failed") joining.failed("b:1", new Error("refused"));
      else joining.metSelf("b:1", true);
      await clock.settle();
      assertEquals(state.ended, undefined);
    }
  },
});

Deno.test({
  name: "a join tries every address of a DNS seed, and reports it only if all fail",
  permissions,
  async fn() {
    const found = ["10.0.0.3", "10.0.0.1", "10.0.0.2"];
    const { clock, asked, events, joining } = stage(["pods:7"], {
      lookup: () => Promise.resolve(found),
      ownAddress: "10.0.0.1:7",
    });
    await clock.settle();
    assertEquals(asked.splice(0), ["0: 10.0.0.1:7 10.0.0.2:7 10.0.0.3:7"]);
    joining.failed("10.0.0.2:7", new Error("refused"));
    joining.failed("10.0.0.2:7", new Error("refused again"));
    assertEquals(events, []);
    joining.failed("10.0.0.3:7", new Error("no route"));
    const [told] = events.splice(0);
    assert(told?.kind === "unreachable" && told.error instanceof Error);
    assertEquals([told.addr, told.retryInMs], ["pods:7", 200]);
    for (const part of ["No other node answers at 10.0.0.1:7", "refused again", "no route"]) {
      assertStringIncludes(told.error.message, part);
    }
    // Another pod has come, and is asked without waiting for the next attempt.
    found[0] = "10.0.0.4";
    await clock.advance(200);
    assertEquals(asked.at(-1), "200: 10.0.0.1:7 10.0.0.2:7 10.0.0.4:7");
    joining.synced("10.0.0.4:7");
    joining.caughtUp();
    joining.metSelf("10.0.0.1:7", false);
    joining.failed("10.0.0.2:7", new Error("refused"));
    await joining.finish();
    assertEquals(events, [{ kind: "joined", seed: "pods:7" }]);
  },
});

Deno.test({
  name: "a node that finds only itself keeps joining, unless firstAfter lets it start a cluster",
  permissions,
  async fn() {
    for (const firstAfterMs of [undefined, 3_000]) {
      const { clock, asked, events, joining } = stage(
        ["balancer:1"],
        firstAfterMs === undefined ? {} : { firstAfterMs },
      );
      const state = watch(joining.finish());
      joining.metSelf("balancer:1", false);
      await clock.advance(2_999);
      assertEquals([state.ended, events.map(({ kind }) => kind), asked.length], ["pending", ["unreachable"], 4]);
      await clock.advance(1);
      assertEquals(state.ended, firstAfterMs === undefined ? "pending" : undefined);
      joining.giveUp(new Error("The test is over"));
      await clock.runUntilIdle();
    }
    // Another has answered by then: it is no first one, but waits for what that one knows.
    const late = stage(["balancer:1"], { firstAfterMs: 100 });
    const state = watch(late.joining.finish());
    late.joining.synced("balancer:1");
    await late.clock.advance(1_000);
    assertEquals(state.ended, "pending");
    late.joining.caughtUp();
    await late.joining.finish();
  },
});

Deno.test({
  name: "a join immediately contacts a newly discovered member, once",
  permissions,
  async fn() {
    const { clock, asked, joining } = stage(["balancer:1"]);
    await clock.advance(10_000);
    asked.length = 0;
    joining.metMember("new:1");
    joining.metMember("new:1");
    await clock.settle();
    joining.synced("new:1");
    joining.metMember("newer:1");
    await clock.settle();
    assertEquals(asked, ["10000: balancer:1 new:1"]);
    joining.caughtUp();
    await clock.runUntilIdle();
    await joining.finish();
  },
});

for (const code of ["unreachable", "id-taken"] as const) {
  Deno.test({
    name: `a join retries the refusal ${code} for a minute, logs that, and forms no cluster despite firstAfter`,
    permissions,
    async fn() {
      using log = recordLog();
      const { clock, joining } = stage(["a:1", "b:1"], { firstAfterMs: 1_000 });
      const done = joining.finish();
      const state = watch(done);
      joining.refused("a:1", code, "not yet");
      await clock.advance(59_999);
      joining.refused("b:1", code, "not yet");
      await clock.advance(1);
      assertEquals(state.ended, "pending");
      assertEquals(log.records.map(({ message }) => message), [
        "join() is still waiting, because a:1 has refused this node: not yet. " +
        "A join retries such a refusal for up to 60 s",
      ]);
      joining.refused("a:1", code, "still not");
      const error = await assertRejects(() => done, JoinError, "Cannot join through a:1: still not");
      assertEquals(error.code, code);
    },
  });
}

Deno.test({
  name: "a join with firstAfter forms a cluster once the seed that refused it has been silent for a minute",
  permissions,
  async fn() {
    using _log = recordLog();
    const { clock, joining } = stage(["a:1"], { firstAfterMs: 1_000 });
    joining.refused("a:1", "id-taken", "not yet");
    await clock.advance(60_000);
    await joining.finish();
  },
});

Deno.test({
  name: "a join batches newly discovered members, and skips those from a seed's reply",
  permissions,
  async fn() {
    const { clock, asked, joining } = stage(["a:1"]);
    await clock.settle();
    asked.length = 0;
    for (const address of ["a:1", "b:1", "c:1"]) joining.metMember(address);
    await clock.settle();
    for (const address of ["d:1", "e:1"]) joining.metMember(address);
    joining.synced("a:1");
    await clock.settle();
    assertEquals(asked, ["0: a:1 b:1 c:1"]);
  },
});

Deno.test("a join that waits or times out logs its seeds and the cause, unless the node may run alone", async () => {
  const records: LogRecord[] = [];
  using stack = new DisposableStack();
  setLogger((record) => records.push(record));
  stack.defer(() => setLogger(undefined));
  await stage(["a:1"], { firstAfterMs: 30_000 }).clock.advance(60_000);
  const { clock, joining } = stage();
  const error = new ConnectError("Connection refused");
  joining.failed("a:1", error);
  await clock.advance(4_000);
  assertEquals(records.length, 0);
  await clock.advance(60_000);
  assertEquals(records.map(({ code, error }) => [code, error]), [["join-waiting", error]]);
  assertStringIncludes(records[0]!.message, "a:1 (Connection refused), b:1 (no answer)");
  assertStringIncludes(records[0]!.message, "Do not pass firstAfter if you use hostInMemory");

  const late = new AbortController();
  const finished = joining.finish(late.signal);
  late.abort(new DOMException("Too late", "TimeoutError"));
  assertStrictEquals(await assertRejects(() => finished), late.signal.reason);
  assertStringIncludes(records[1]!.message, "timed out, because no seed has answered: a:1");
});
