import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { AskTimeoutError } from "../../../../mod.ts";
import { readReceipt } from "../../../../src/durable/repair/receipts.ts";
import { performOnReceipt } from "../../../../src/durable/repair/perform.ts";
import { REPAIRS } from "../../../../src/durable/ownership/received_repairs.ts";
import { runOnLocalShard, Undelivered } from "../../../../src/sharding/routing/shard_task.ts";
import type { Turn } from "../../../../src/store/turn.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";

/** A shard whose operations end when the test says so. */
function scriptedShard() {
  const clock = new ManualClock();
  const begun: (PromiseWithResolvers<unknown> & { name: string })[] = [];
  const shard = {
    isOpen: true,
    operate(_: string, { name }: { name: string }) {
      begun.push({ name, ...Promise.withResolvers() });
      return begun.at(-1)!.promise;
    },
  };
  const run = (request: object, options = {}) =>
    runOnLocalShard(shard as never, { type: "operate", stream: "job/1", ...request } as never, options, REPAIRS, clock);
  return {
    ...{ clock, begun, run, shard },
    names: () => begun.map(({ name }) => name),
    rerun: (more = {}) => run({ operation: { name: "rerun", receipts: ["~repair a 1"] }, ...more }),
  };
}

test("a request that waits behind a resent repair obeys its timeout and its signal, and then never runs", async () => {
  const { clock, begun, run, rerun, names } = scriptedShard();
  rerun({ isRepeat: true });
  const stop = new AbortController();
  const timedOut = assertRejects(() => run({ operation: { name: "status" } }, { timeout: 500 }), AskTimeoutError);
  const aborted = assertRejects(() => run({ operation: { name: "status" } }, { signal: stop.signal }), Error, "Stop");
  run({ operation: { name: "history" } });
  stop.abort(new Error("Stop"));
  await clock.advance(500);
  begun[0]!.resolve(undefined);
  await clock.settle();
  assertEquals(names(), ["readReceipt", "rerun", "history"]);
  await Promise.all([timedOut, aborted]);
});

test("a repeat joins the open attempt of its repair, and reads the receipt if that attempt fails", async () => {
  const { clock, begun, rerun, names } = scriptedShard();
  const first = assertRejects(() => rerun(), Error, "Lost");
  const repeat = rerun({ isRepeat: true });
  assertEquals(names(), ["rerun"]);
  begun[0]!.reject(new Error("Lost"));
  await clock.settle();
  begun[1]!.resolve({ answer: true });
  assertEquals({ answer: await repeat, names: names() }, { answer: true, names: ["rerun", "readReceipt"] });
  await first;
});

test("a first attempt that arrives after its repeat has ended changes nothing", async () => {
  const { clock, begun, rerun, names } = scriptedShard();
  const repeat = rerun({ isRepeat: true });
  begun[0]!.resolve(undefined);
  await clock.settle();
  begun[1]!.resolve(true);
  await repeat;
  await clock.settle();
  const late = rerun();
  assertEquals(names(), ["readReceipt", "rerun"]);
  assertEquals(await late, true);
});

test("a repeat whose shard closes while it reads its receipt is sent to the next owner", async () => {
  const { begun, rerun, shard } = scriptedShard();
  const repeat = rerun({ isRepeat: true });
  shard.isOpen = false;
  begun[0]!.reject(new Error("Down"));
  assertInstanceOf(await repeat, Undelivered);
});

test("the keys that a bulk repair stores expire after two minutes, and not after a day", async () => {
  let stored: Turn | undefined;
  const push = (_: string, turn: Turn, done: (outcome: object) => void) => {
    stored = turn;
    done({ kind: "stored" });
  };
  const operation = { name: "storeReceipt", answer: ["ada"], receipts: ["~request 1", "~repair a 1"] } as const;
  await performOnReceipt({ now: () => 0, gate: { push } } as never, "job/1", operation);
  assertEquals(stored!.receipts!.map(({ row }) => row.until), [120_000]);
});

test("the read of a receipt outlasts a short outage of the store, but not a lasting one", async () => {
  for (const [outageMs, expected] of [[30_000, "no receipt"], [Infinity, "Down"]] as const) {
    const clock = new ManualClock();
    const answered = () => clock.now() < outageMs ? Promise.reject(new Error("Down")) : Promise.resolve(undefined);
    const shard = { clock, isOpen: true, store: { answered } };
    const read = readReceipt(shard as never, "job/1", { name: "readReceipt", ids: ["~repair a 1"] })
      .then(() => "no receipt", (error) => error.message);
    await clock.advance(60_000);
    assertEquals(await read, expected);
  }
});
