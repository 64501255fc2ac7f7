// A job that has finished a step keeps its worker through short waits. In virtual time.

import { assertEquals } from "@std/assert";
import type { WorkflowContext } from "../../../../src/durable/mod.ts";
import { assignShards } from "../../../../src/sharding/placement/placement.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { type Job, Jobs, SHARDS, upTo, Workers } from "../../sharding/simulated_workers.ts";

/** Whether the second shard of "a" is lent when a job of it has to wait for a permit. */
async function isLent(sim: Workers): Promise<boolean> {
  await sim.begin([sim.keysOn("a", "video")[0]!], { ms: 1_000 });
  await sim.begin([sim.keysOn("a", "clip")[1]!], { ms: 1 });
  await sim.advance(900);
  return sim.loans > 0;
}

const download = ({ step }: WorkflowContext<Job>) => step("download", () => {});
const WAITS: Record<string, [isKept: boolean, code: (ctx: WorkflowContext<Job>) => Promise<unknown>]> = {
  "sleeps for a minute after a step": [true, (ctx) => download(ctx).then(() => ctx.sleep(60_000))],
  "waits for a message after a step": [true, (ctx) => download(ctx).then(() => ctx.receive("go" as never))],
  "sleeps for longer": [false, (ctx) => download(ctx).then(() => ctx.sleep(62_000))],
  "sleeps before its first step": [false, (ctx) => ctx.sleep(9_000)],
  "has ended after a short sleep": [false, (ctx) => download(ctx).then(() => ctx.sleep(100))],
  "is in a long back-off": [false, ({ step }) => step("try", () => JSON.parse(""), { backoff: () => 90_000 })],
};
for (const [what, [isKept, code]] of Object.entries(WAITS)) {
  Deno.test(`a shard is ${isKept ? "not lent" : "lent"} if one of its jobs ${what}`, async () => {
    const options = { special: (_: Job, ctx: WorkflowContext<Job>) => code(ctx) };
    const sim = await Workers.with({ a: options, b: options });
    await sim.begin([sim.keysOn("a", "special")[1]!], { ms: 0 });
    await sim.advance(1_500);
    assertEquals(await isLent(sim), !isKept);
  });
}

Deno.test("a job that is woken just within a minute keeps its worker while it waits for a permit", async () => {
  const special = async (_: Job, ctx: WorkflowContext<Job>) => {
    await download(ctx);
    await ctx.receive("go" as never);
    await ctx.step("upload", () => {});
  };
  const sim = await Workers.with({ a: { special }, b: { special } });
  const job = sim.keysOn("a", "special")[1]!;
  await sim.begin([job], { ms: 0 });
  await sim.advance(59_000);
  await sim.begin([sim.keysOn("a")[0]!], { ms: 3_000 });
  await sim.run(sim.entities.get("a")!.at(Jobs, job).send({ type: "go" } as never));
  await sim.finish([job], 4_000);
  assertEquals(sim.loans, 0);
});

Deno.test("a borrowed shard stays while its job sleeps, and then returns to its lender", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, clip] = sim.keysOn("a") as [string, string];
  await sim.begin([video], { ms: 1_000 });
  await sim.begin([clip], { ms: 100, steps: 2, sleepMs: 5_000 });
  await sim.finish([clip], 6_000);
  await sim.advance(2_000);
  const next = sim.keysOn("a", "next")[1]!;
  await sim.begin([next], { ms: 1 });
  await sim.finish([next], 200);
  assertEquals([sim.hostsOf(clip), sim.hostsOf(next)], [["b", "b"], ["a"]]);
});

Deno.test("a job takes priority over new jobs only after its first sleep", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [poller, ...others] = sim.keysOn("a").slice(0, 5) as [string];
  await sim.begin(sim.keysOn("b").slice(0, 1), { ms: 60_000 });
  await sim.begin([poller], { ms: 100, steps: 3, sleepMs: 500 });
  await sim.begin(others, { ms: 1_000 });
  await sim.finish([poller], 6_000);
  const order = sim.attempts.filter(({ host }) => host === "a").map(({ key }) => key === poller ? "P" : "n");
  assertEquals(order.join(""), "PnPnnnP");
});

const placeOf = (key: string, hosts: string[]) => assignShards("job", SHARDS, hosts)[shardOf(key, SHARDS)]!;

/** Four workers, and one that will join later. Bounded loads then give the key `shifted` to another of the four. */
async function fleetWithShift() {
  const before = ["a", "b", "c", "d"];
  const sim = await Workers.with(Object.fromEntries(before.map((host) => [host, { maxSteps: 99 }])));
  const keys = before.flatMap((host) => sim.keysOn(host));
  const shiftedBy = (host: string) =>
    keys.find((key) => ![host, placeOf(key, before)].includes(placeOf(key, [...before, host])));
  const later = upTo(99).map((n) => `e${n}`).find(shiftedBy)!;
  return { sim, before, keys, later, shifted: shiftedBy(later)! };
}

Deno.test("sleeping jobs move to a worker that joins, and never to one that was there before", async () => {
  const { sim, before, keys, later } = await fleetWithShift();
  await sim.begin(keys, { ms: 1, steps: 2, sleepMs: 12_000 });
  await sim.add(later, { maxSteps: 99 });
  await sim.finish(keys, 13_000);
  const expected = (key: string) => placeOf(key, [...before, later]) === later ? later : placeOf(key, before);
  assertEquals(keys.map((key) => sim.hostsOf(key)[1]), keys.map(expected));
});

Deno.test("a shard move that waits for a step is cancelled if the shard is reassigned to a pre-existing worker", async () => {
  const { sim, before, later, shifted } = await fleetWithShift();
  const brief = upTo(99).map((n) => `f${n}`).find((host) => placeOf(shifted, [...before, host]) === host)!;
  await sim.begin([shifted], { ms: 10_000, steps: 2 });
  await sim.add(brief, {});
  await sim.advance(8_000);
  await sim.add(later, {});
  await sim.run(sim.entities.get(brief)!.close());
  await sim.finish([shifted], 13_000);
  assertEquals(new Set(sim.hostsOf(shifted)), new Set(placeOf(shifted, before)));
});

Deno.test("borrowed shards with sleeping jobs do not prevent an idle one from returning to its lender", async () => {
  const sim = await Workers.with({ a: {}, b: { maxSteps: 9 } });
  const [video, ...sleepers] = sim.keysOn("a").slice(0, 9) as [string];
  const [clip, next] = ["clip", "next"].map((prefix) => sim.keysOn("a", prefix)[9]!) as [string, string];
  await sim.begin([video], { ms: 3_000 });
  await sim.begin(sleepers, { ms: 1, steps: 2, sleepMs: 50_000 });
  await sim.advance(1_500);
  await sim.begin([clip], { ms: 1 });
  await sim.advance(4_000);
  await sim.begin([next], { ms: 1 });
  await sim.finish([next], 200);
  assertEquals([sim.hostsOf(clip), sim.hostsOf(next)], [["b"], ["a"]]);
});

Deno.test("a worker that closes hands its sleeping jobs over, and counts as new when it comes back", async () => {
  using _ = recordLog();
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, clip] = sim.keysOn("b") as [string, string];
  await sim.begin([video], { ms: 1_000, steps: 2, sleepMs: 2_000 });
  await sim.begin([clip], { ms: 1, steps: 2, sleepMs: 20_000 });
  await sim.advance(1_500);
  await sim.run(sim.entities.get("b")!.close({ timeout: 5_000 }), 1_000);
  await sim.finish([video], 3_000);
  sim.crash("b");
  await sim.add("b", {});
  await sim.finish([clip], 20_000);
  assertEquals([sim.hostsOf(video), sim.hostsOf(clip)], [["b", "a"], ["a", "b"]]);
});

Deno.test("a closing worker hands over a borrowed sleeping job while another of its steps still runs", async () => {
  const sim = await Workers.with({ a: {}, b: { maxSteps: 2 } });
  const [video, clip] = sim.keysOn("a") as [string, string];
  await sim.begin([sim.keysOn("b")[0]!], { ms: 9_000 });
  await sim.begin([video], { ms: 1_000 });
  await sim.begin([clip], { ms: 1, steps: 2, sleepMs: 2_000 });
  await sim.advance(1_000);
  sim.entities.get("b")!.close({ timeout: 20_000 });
  await sim.finish([clip], 2_000);
  assertEquals(sim.hostsOf(clip), ["b", "a"]);
});
