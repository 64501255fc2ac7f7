// Calls with an idempotency key to in-memory actors, which their sender's node resends after a lost connection.

import { assertEquals } from "@std/assert";
import { ask, type ContextOf, LateReply, type MessageError, MethodActor, replyStream, tell } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
import { RETAINED_REPLY_LIMITS } from "../../../../src/sharding/limits.ts";
import type { PeerResponse } from "../../../../src/sharding/protocol/peer_response.ts";
import type { RunOptions } from "../../../../src/sharding/routing/shard_task.ts";
import { ReceivedCalls, SENDERS_MAX } from "../../../../src/sharding/routing/received_calls.ts";
import { onAbort } from "../../../../src/base/waiting/abort_listeners.ts";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { range, senderAndHost } from "./sender_and_host.ts";

let closedJournals = 0;

class Till extends MethodActor {
  readonly sums = { total: 0 };
  readonly polls: LateReply<number>[] = [];

  async add({ ms = 0 }: { ms?: number }, ctx: ContextOf<Till>): Promise<{ total: number }> {
    this.sums.total++;
    if (ms > 0) await ctx.sleep(ms);
    return this.sums;
  }

  print({ length }: { length: number }): string {
    this.sums.total++;
    return "x".repeat(length);
  }

  async list({ ms }: { ms: number }, ctx: ContextOf<Till>): Promise<ReadableStream<number>> {
    await this.add({ ms }, ctx);
    return replyStream(ctx, () => [1, 2, 3]);
  }

  async openJournal(_: object, ctx: ContextOf<Till>): Promise<ReadableStream<number>> {
    await ctx.sleep(200);
    return new ReadableStream({ cancel: () => void closedJournals++ });
  }

  poll(): LateReply<number> {
    this.polls.push(new LateReply());
    return this.polls.at(-1)!;
  }

  async pollLater(_: object, ctx: ContextOf<Till>): Promise<LateReply<number>> {
    await ctx.sleep(200);
    return this.poll();
  }
}
const Tills = entity<Till>("till");

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "answered", (error: MessageError) => error.outcome);
}

/** A till on another node. `loseReplies` lets the next requests arrive, and then breaks the connection. */
async function connected(options: { capacity?: number } = {}) {
  const { sim, sender, host, dialled } = await senderAndHost();
  const till = new Till();
  host.hostInMemory(Tills, () => till, options);
  await sim.advance(2_000);
  await sim.run(ask(sender.at(Tills, "a")).print({ length: 0 }));
  till.sums.total = 0;
  const reset = () => dialled.at(-1)!.close();
  const loseReplies = async (send: () => void) => {
    const fault = sim.partition(["host"], ["sender"], { isOneWay: true });
    send();
    await sim.advance(50);
    reset();
    fault.heal();
  };
  const keyed = sender.at(Tills, "a", { idempotencyKey: "one" });
  return { sim, till, keyed, plain: sender.at(Tills, "a"), local: host.at(Tills, "a"), reset, loseReplies };
}

test("a resent call gets the reply of a handler that is still running, even a stream", async () => {
  const { sim, till, keyed, reset } = await connected();
  const reply = ask(keyed).list({ ms: 3_000 }, { timeout: 10_000 });
  await sim.advance(50);
  reset();
  assertEquals(await sim.run(reply.then((stream) => Array.fromAsync(stream))), [1, 2, 3]);
  assertEquals(till.sums.total, 1);
});

test("a resent call gets the lost reply as it was, and a resent tell is not handled again", async () => {
  const { sim, till, keyed, loseReplies } = await connected();
  let results: Promise<unknown>;
  await loseReplies(() => results = Promise.all([tell(keyed).add({}), ask(keyed).add({})]));
  till.sums.total += 100;
  assertEquals(await sim.run(results!), ["sent", { total: 2 }]);
  await sim.advance(1_000);
  assertEquals(till.sums.total, 102);
});

test("a resent call fails as unknown if its lost reply was large, or had a stream", async () => {
  const { sim, till, keyed, loseReplies } = await connected();
  let outcomes: Promise<string>[] = [];
  await loseReplies(() => {
    outcomes = [ask(keyed).list({ ms: 0 }), ask(keyed).print({ length: RETAINED_REPLY_LIMITS.replyLength })]
      .map(outcomeOf);
  });
  assertEquals(await sim.run(Promise.all(outcomes)), ["unknown", "unknown"]);
  assertEquals(till.sums.total, 2);
});

test("a queued ask keeps its place in the mailbox when its connection is lost", async () => {
  const { sim, till, keyed, local, reset } = await connected();
  await sim.run(tell(local).add({ ms: 500 }));
  const reply = ask(keyed).add({});
  await sim.advance(50);
  await sim.run(tell(local).add({ ms: 500 }));
  reset();
  await sim.advance(600);
  assertEquals(till.sums.total, 3);
  await sim.run(reply);
  await sim.advance(1_000);
  assertEquals(till.sums.total, 3);
});

test("a resend fails as unknown if its key has moved, or its node has restarted", async () => {
  for (const next of ["other", "host", "sender"]) {
    const { sim, sender, host, start } = await senderAndHost();
    const till = new Till();
    host.hostInMemory(Tills, () => till);
    await sim.advance(2_000);
    const outcome = outcomeOf(
      ask(sender.at(Tills, "a", { idempotencyKey: "one" })).add({ ms: 500 }, { timeout: 30_000 }),
    );
    await sim.advance(100);
    sim.crash("host");
    (next === "sender" ? sender : await start(next)).hostInMemory(Tills, () => till);
    assertEquals({ outcome: await sim.run(outcome), total: till.sums.total }, { outcome: "unknown", total: 1 }, next);
  }
});

test("a resent tell is not handled again on another node", async () => {
  using _log = recordLog();
  const { sim, sender, host, start } = await senderAndHost();
  const till = new Till();
  host.hostInMemory(Tills, () => till);
  await sim.run(ask(sender.at(Tills, "a")).add({}));
  sim.partition(["host"], ["sender"], { isOneWay: true });
  const result = tell(sender.at(Tills, "a", { idempotencyKey: "one" })).add({});
  await sim.advance(50);
  sim.crash("host");
  (await start("other")).hostInMemory(Tills, () => till);
  await sim.run(result);
  await sim.advance(1_000);
  assertEquals(till.sums.total, 2);
});

test("a key that is repeated in a new call is handled again", async () => {
  const { sim, keyed } = await connected();
  for (const total of [1, 2]) assertEquals(await sim.run(ask(keyed).add({})), { total });
});

test("a late reply learns at once of a cancelled call, and of a sender that is gone", async () => {
  const { sim, till, keyed, plain } = await connected();
  const stop = new AbortController();
  for (const [actor, signal] of [[keyed, stop.signal], [keyed, undefined], [plain, undefined]] as const) {
    ask(actor).poll({}, { timeout: Infinity, ...signal && { signal } }).catch(ignore("Only the actor is observed"));
  }
  const wanted = async (ms: number) => (await sim.advance(ms), till.polls.map(({ isWanted }) => isWanted));
  assertEquals(await wanted(50), [true, true, true]);
  stop.abort();
  assertEquals(await wanted(50), [false, true, true]);
  sim.crash("sender");
  assertEquals(await wanted(50), [false, false, false]);
});

test("a late reply that a handler returns after its sender has gone is not wanted", async () => {
  const { sim, till, keyed } = await connected();
  ask(keyed).pollLater({}, { timeout: Infinity }).catch(ignore("Only the actor is observed"));
  await sim.advance(50);
  sim.crash("sender");
  await sim.advance(500);
  assertEquals(till.polls.map(({ isWanted }) => isWanted), [false]);
});

test("a long poll fails as unknown after a lost connection", async () => {
  const { sim, till, keyed, reset } = await connected();
  const outcome = outcomeOf(ask(keyed).poll({}, { timeout: 10_000 }));
  await sim.advance(50);
  reset();
  assertEquals(await sim.run(outcome), "unknown");
  assertEquals(till.polls.map(({ isWanted }) => isWanted), [false]);
});

test("a cancelled call is not handled, whether it is an ask in the mailbox or a tell that waits for room", async () => {
  for (const [send, capacity] of [[ask, 2], [tell as typeof ask, 1]] as const) {
    const { sim, till, keyed, local } = await connected({ capacity });
    await sim.run(tell(local).add({ ms: 500 }));
    await sim.run(tell(local).add({}));
    const stop = new AbortController();
    send(keyed).add({}, { signal: stop.signal }).catch(ignore("Only the actor is observed"));
    await sim.advance(50);
    stop.abort();
    await sim.advance(1_000);
    assertEquals(till.sums.total, 2, send.name);
  }
});

test("a call that is cancelled before or after it starts stays cancelled", () => {
  const request = { type: "deliver", stream: "till/a", message: { type: "add" } } as const;
  const answer = (signal: AbortSignal): RunOptions => {
    let options: RunOptions;
    const incoming = { timeout: 1_000, signal, accepted: () => {}, isAsk: true };
    new ReceivedCalls().respond({ ...request, call: { from: "web", n: 1, attempt: 0 } }, incoming, (given) => {
      options = given;
      return new Promise(() => {});
    });
    return options!;
  };
  assertEquals(answer(AbortSignal.abort()).signal?.aborted, true);
  const stop = new AbortController();
  const { signal } = answer(stop.signal);
  stop.abort("gone");
  assertEquals(signal?.reason, "gone");
});

/** Returns a function that sends an attempt. Each run replies with its own number. */
function scripted() {
  const taken = new ReceivedCalls();
  let runs = 0;
  const run = ({ opened }: RunOptions): Promise<PeerResponse> => {
    opened!({ isDone: false, hasBegun: true, whenHeldOpen: () => {}, cancel: () => {} });
    return Promise.resolve({ kind: "reply", value: ++runs });
  };
  const incoming = { timeout: 1_000, signal: new AbortController().signal, accepted: () => {}, isAsk: true };
  return async (from: string, n: number, attempt: number) => {
    const request = {
      type: "deliver",
      stream: "till/a",
      message: { type: "add" },
      call: { from, n, attempt },
    } as const;
    const response = await taken.respond(request, incoming, run);
    return response.kind === "reply" ? response.value : response.kind;
  };
}

test("a first attempt that arrives after the second is not handled, and does not take its reply", async () => {
  const send = scripted();
  assertEquals(await Promise.all([send("web", 1, 1), send("web", 1, 0)]), [1, "moved"]);
  assertEquals(await send("web", 1, 0), 1);
});

/** The number of calls after which a result is gone. */
const FORGETTING_CALLS = 2 * RETAINED_REPLY_LIMITS.allRepliesLength / RETAINED_REPLY_LIMITS.entryLength;

test("a resend fails once its result is forgotten, but is handled if its call has never arrived", async () => {
  const send = scripted();
  const count = FORGETTING_CALLS;
  for (const n of range(count)) await send("web", n + 1, 0);
  assertEquals(
    {
      retained: await send("web", count - 10_000, 1),
      forgotten: await send("web", 1, 1),
      neverArrived: await send("web", count + 1, 1),
      ofNewSender: await send("api", 1, 1),
    },
    { retained: count - 10_000, forgotten: "error", neverArrived: count + 1, ofNewSender: count + 2 },
  );
});

test("a resend fails once its sender is forgotten, but a first attempt is handled", async () => {
  const send = scripted();
  const count = FORGETTING_CALLS + SENDERS_MAX;
  for (const n of range(count)) await send(`web-${n}`, 1, 0);
  assertEquals([await send("web-0", 1, 1), await send("web-0", 2, 0)], ["error", count + 1]);
});

/** The attempts of one call, whose runs the test ends itself. */
function attemptsOf(isTell = false) {
  const taken = new ReceivedCalls();
  const runs: { hasBegun: boolean; isCancelled: boolean; holdOpen(): void; end(response: PeerResponse): void }[] = [];
  const run = ({ opened, signal }: RunOptions) =>
    new Promise<PeerResponse>((end) => {
      const state = { hasBegun: true, isCancelled: false, holdOpen: () => {}, end };
      runs.push(state);
      onAbort(signal!, () => void (state.isCancelled = true));
      opened!({
        isDone: false,
        get hasBegun() {
          return state.hasBegun;
        },
        whenHeldOpen: (listener) => void (state.holdOpen = listener),
        cancel: () => {},
      });
    });
  const send = (attempt: number) => {
    const stop = new AbortController();
    const incoming = {
      ...{ timeout: 1_000, signal: stop.signal, isAsk: true, isCutOff: false, isAccepted: false },
      accepted: () => void (incoming.isAccepted = true),
    };
    const call = { from: "web", n: 1, attempt };
    const request = {
      type: "deliver",
      stream: "till/a",
      message: { type: "add" },
      call,
      ...isTell && { isTell },
    } as const;
    const abort = (isCutOff: boolean) => {
      incoming.isCutOff = isCutOff;
      stop.abort();
    };
    return { incoming, abort, response: taken.respond(request, incoming, run) };
  };
  return { runs, send };
}

const FAILURE = {
  kind: "error",
  name: "MailboxFullError",
  text: "Full",
  code: null,
  outcome: "not-delivered",
} as const;

test("an ask outlasts its connection, but not its sender's cancel", () => {
  const isCancelled = (hasBegun: boolean, isCutOff: boolean) => {
    const { runs, send } = attemptsOf();
    const { abort } = send(0);
    runs[0]!.hasBegun = hasBegun;
    abort(isCutOff);
    return runs[0]!.isCancelled;
  };
  const seen = {
    lost: isCancelled(true, true),
    waiting: isCancelled(false, true),
    cancelled: isCancelled(true, false),
  };
  assertEquals(seen, { lost: false, waiting: false, cancelled: true });
});

test("a resend that takes a call over returns its credit, and keeps a late reply wanted", () => {
  const { runs, send } = attemptsOf();
  send(0).abort(true);
  const { isAccepted } = send(1).incoming;
  runs[0]!.holdOpen();
  assertEquals({ isAccepted, isCancelled: runs[0]!.isCancelled }, { isAccepted: true, isCancelled: false });
});

test("a resend that meets a cancelled call is handled once that has ended", async () => {
  const { runs, send } = attemptsOf();
  const { abort } = send(0);
  runs[0]!.hasBegun = false;
  abort(false);
  const { response } = send(1);
  runs[0]!.end(FAILURE);
  await new ManualClock().advance(0);
  runs[1]!.end({ kind: "reply", value: 7 });
  assertEquals(await response, { kind: "reply", value: 7 });
});

test("a resend is handled if the first attempt has not reached its actor", async () => {
  for (const [isTell, response] of [[false, FAILURE], [true, { kind: "reply", value: "timeout" }]] as const) {
    const { runs, send } = attemptsOf(isTell);
    const first = send(0);
    runs[0]!.hasBegun = false;
    runs[0]!.end(response);
    await first.response;
    send(1);
    assertEquals(runs.length, 2);
  }
});

test("a stream in a reply by key is cancelled when its ask's signal aborts, or its sender has gone", async () => {
  using _log = recordLog();
  const { sim, keyed } = await connected();
  const stop = new AbortController();
  await sim.run(ask(keyed).openJournal({}, { signal: stop.signal }));
  await sim.advance(500);
  assertEquals(closedJournals, 0);
  stop.abort();
  await sim.advance(500);
  assertEquals(closedJournals, 1);
  ask(keyed).openJournal({}, { timeout: Infinity }).catch(ignore("Only the stream is observed"));
  await sim.advance(50);
  sim.crash("sender");
  await sim.advance(500);
  assertEquals(closedJournals, 2);
});
