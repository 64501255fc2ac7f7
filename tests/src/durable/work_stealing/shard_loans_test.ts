// Workers with a free permit take the jobs that wait on others. In virtual time.

import { assert, assertEquals, assertGreater, assertLess, assertMatch, fail } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import type { WorkflowContext } from "../../../../src/durable/mod.ts";
import type { LoanMessage, Peers } from "../../../../src/sharding/protocol/peers.ts";
import { assignShards } from "../../../../src/sharding/placement/placement.ts";
import { ShardLoans } from "../../../../src/durable/work_stealing/shard_loans.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { parkAll } from "../../../support/parking.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { sharedStoreOf } from "../../durable/engines.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { RestartingStore } from "../../sharding/restarting_store.ts";
import { type Job, Jobs, SHARDS, upTo, Workers } from "../../sharding/simulated_workers.ts";

for (const [how, options] of [["alone", {}], ["with a queue", { queue: { concurrency: 11 } }]] as const) {
  Deno.test(`an idle worker runs the job that waits for maxSteps ${how}, and gives its shard back`, async () => {
    using log = recordLog();
    const sim = await Workers.with({ a: options, b: options });
    const [video, clip] = sim.keysOn("a") as [string, string];
    await sim.begin([video], { ms: 8_000 });
    await sim.until(() => sim.attempts.length === 1);
    await sim.begin([clip], { ms: 100 });
    await sim.finish([clip], 700);
    await sim.finish([video], 8_000);
    const next = sim.keysOn("a", "next")[1]!;
    await sim.begin([next], { ms: 100 });
    await sim.finish([next], 200);
    // The job of a queue is lent without its shard.
    const loans = "queue" in options ? 0 : 1;
    assertEquals([sim.attempts.map(({ host }) => host), sim.loans, log.records], [["a", "b", "a"], loans, []]);
  });

  Deno.test(`a worker with a higher maxSteps takes its share ${how}, and a job's steps stay on one worker`, async () => {
    using log = recordLog();
    const sim = await Workers.with({ a: options, b: options, c: options, d: { ...options, maxSteps: 8 } });
    const keys = upTo(66).map(String);
    await sim.begin(keys, { ms: 1_000, steps: 3 });
    // One line would take 18 s, and the placement alone about 60 s. The worst of 16 seeds takes 30.4 s.
    await sim.finish(keys, 33_000);
    for (const hosts of keys.map((key) => sim.hostsOf(key))) assertEquals(hosts, [hosts[0], hosts[0], hosts[0]]);
    assertLess(sim.loans, keys.length);
    assertEquals(log.records, []);
  });
}

/** Two workers whose store answers within `ms`. */
async function withStoreAt(ms: number): Promise<Workers> {
  const sim = await Workers.with({ a: {}, b: {} });
  sim.setDelay([ms, ms], ["a", "b"], ["store"]);
  return sim;
}

Deno.test("a worker that has long been full lends each new job without a delay", async () => {
  const sim = await withStoreAt(2);
  const [video, ...clips] = sim.keysOn("a").slice(0, 6) as [string];
  await sim.begin([video], { ms: 60_000 });
  await sim.advance(1_000);
  for (const clip of clips) {
    await sim.begin([clip], { ms: 0 });
    await sim.finish([clip], 45);
    await sim.advance(500);
  }
});

for (const [turns, host] of [[1, "b"], [20, "a"]] as const) {
  Deno.test(`a conversation of ${turns} turns that waits briefly on the full worker a runs on ${host}`, async () => {
    const hosts: string[] = [];
    const on = (host: string) => ({
      special: async (_: Job, { step, sleep }: WorkflowContext<Job>) => {
        for (const n of upTo(turns)) await step(`turn ${n}`, () => {});
        await sleep(61_000);
        await step("answer", () => void hosts.push(host));
      },
    });
    const sim = await Workers.with({ a: on("a"), b: on("b") });
    const talk = sim.keysOn("a", "special")[1]!;
    await sim.begin([talk], { ms: 0 });
    await sim.advance(60_000);
    await sim.begin([sim.keysOn("a")[0]!], { ms: 1_170 });
    await sim.finish([talk], 2_000);
    assertEquals(hosts, [host]);
  });
}

Deno.test("a worker that has only just become full again keeps its next job", async () => {
  const sim = await withStoreAt(2);
  const [video, first, second] = sim.keysOn("a") as [string, string, string];
  await sim.begin([video], { ms: 1_000 });
  await sim.advance(2_000);
  await sim.begin([first, second], { ms: 150 });
  await sim.finish([first, second], 1_000);
  assertEquals(sim.loans, 0);
});

Deno.test("a full worker keeps a job that will soon run if its store has become slow", async () => {
  const sim = await withStoreAt(2);
  const [first, second] = [sim.keysOn("a")[0]!, sim.keysOn("a")[1]!];
  await sim.begin([sim.keysOn("a", "quick")[1]!], { ms: 1 });
  await sim.advance(200);
  sim.setDelay([60, 60], ["a", "b"], ["store"]);
  await sim.begin([first], { ms: 400 });
  await sim.advance(150);
  await sim.begin([second], { ms: 400 });
  await sim.finish([first, second], 2_000);
  assertEquals(sim.loans, 0);
});

Deno.test("workers lend no shards while all of them are busy", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  await sim.begin([...sim.keysOn("a"), ...sim.keysOn("b")], { ms: 500, steps: 2 });
  await sim.advance(10_000);
  assertEquals(sim.loans, 0);
});

Deno.test("a borrowed shard stays until the last step of its job", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, clip] = sim.keysOn("a") as [string, string];
  await sim.begin([video], { ms: 2_000 });
  await sim.begin([clip], { ms: 500, steps: 16 });
  await sim.finish([clip], 10_000);
  assertEquals(new Set(sim.hostsOf(clip)), new Set("b"));
});

for (const where of ["in memory", "parked"]) {
  Deno.test(`lending a shard does not shorten the backoff of a job that is ${where}`, async () => {
    using _ = where === "parked" ? parkAll() : undefined;
    const sim = await Workers.with({ a: {}, b: {} });
    const [video, failing, other] = sim.keysOn("a") as [string, string, string];
    await sim.begin([failing], { ms: 1, backoffMs: 9_000 });
    await sim.advance(100);
    await sim.begin([video], { ms: 5_000 });
    await sim.begin([sim.keysOn("a", "neighbour")[1]!, other], { ms: 1 });
    await sim.finish([other], 2_000);
    await sim.finish([failing], 10_000);
    const [first, second] = sim.attempts.filter(({ key }) => key === failing);
    assertGreater(second!.at - first!.at, 8_999);
  });
}

for (const [how, options] of [["alone", {}], ["with a queue", { queue: { concurrency: 3 } }]] as const) {
  Deno.test(`a failing job moves with its lent shard and back ${how}, and no retry starts early`, async () => {
    using log = recordLog();
    const sim = await Workers.with({ a: options, b: { ...options, maxSteps: 2 } });
    const failing = sim.keysOn("a")[1]!;
    await sim.begin([failing], { ms: 1, backoffMs: 2_500, failures: 12 });
    for (const n of upTo(6)) {
      const clip = sim.keysOn("a", `clip ${n}`)[1]!;
      await sim.begin([sim.keysOn("a", `video ${n}`)[0]!], { ms: 3_000 });
      await sim.begin([clip], { ms: 2_000 });
      await sim.finish([clip], 2_800);
      await sim.advance(3_000);
    }
    await sim.finish([failing], 20_000);
    assertMatch(sim.hostsOf(failing).join(""), /^a+b+a+b/);
    const times = sim.attempts.filter(({ key }) => key === failing).map(({ at }) => at);
    for (const n of upTo(12)) assertGreater(times[n + 1]! - times[n]!, 2_499);
    await sim.shutdown();
    assertEquals(log.records.filter(({ code }) => code !== "entities.step-failed"), []);
  });
}

/** Jobs that wait for a retry of `flaky`, and may need something of this machine for it. */
const TIED: Record<string, (flaky: () => Promise<void>, ctx: WorkflowContext<Job>, job: Job) => Promise<unknown>> = {
  "a later step": async (flaky, { step }) => {
    await step("download", () => {});
    await step("convert", flaky);
  },
  "an undo": async (flaky, { step }) => {
    await step("download", () => {}, { undo: flaky });
    throw new Rejection("No");
  },
  "the first step after again()": async (flaky, { step, again }, { ms }) => {
    await step("next part", ms === 0 ? () => {} : flaky);
    if (ms === 0) await again({ ms: 1 });
  },
  "a step whose code still runs after its timeout": (flaky, { step }) =>
    step("convert", (ctx) => flaky().catch(() => new Promise(() => ctx.signal)), { timeout: 900 }),
};

for (const [what, tied] of Object.entries(TIED)) {
  Deno.test(`no shard is lent in which a job waits to retry ${what}`, async () => {
    const hosts: string[] = [];
    const on = (host: string) => ({
      steps: { backoff: () => 5_000 },
      special: (job: Job, ctx: WorkflowContext<Job>) =>
        tied(() => hosts.push(host) === 1 ? Promise.reject(new Error("Not yet")) : Promise.resolve(), ctx, job),
    });
    const sim = await Workers.with({ a: on("a"), b: on("b") });
    await sim.begin([sim.keysOn("a", "special")[1]!], { ms: 0 });
    await sim.advance(1_000);
    await sim.begin([sim.keysOn("a")[0]!], { ms: 2_000 });
    await sim.begin([sim.keysOn("a")[1]!], { ms: 3_000 });
    await sim.advance(700);
    assertEquals([hosts, sim.loans], [["a"], 0]);
  });
}

Deno.test("a retry that died with its worker is still counted as a restart after its shard is lent", async () => {
  using _ = recordLog();
  const sim = await Workers.with({ a: {}, b: {}, c: {} });
  const places = assignShards("job", SHARDS, ["a", "b"]);
  const suspect = sim.keysOn("c").find((key) => places[shardOf(key, SHARDS)] === "a")!;
  await sim.begin([sim.keysOn("a")[0]!], { ms: 30_000 });
  await sim.begin([suspect], { ms: 5_000, backoffMs: 100 });
  await sim.advance(1_000);
  sim.crash("c");
  await sim.finish([suspect], 40_000);
  const events = await sharedStoreOf(sim.store).shard("job", shardOf(suspect, SHARDS)).eventsAfter(`job/${suspect}`, 0);
  assertEquals(
    [sim.hostsOf(suspect), events.some(({ text }) => text.includes('"restarts":1'))],
    [["c", "c", "b"], true],
  );
});

Deno.test("a shard handover on close, like a loan, keeps a job's short backoff", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [failing] = sim.keysOn("b") as [string];
  await sim.begin([failing], { ms: 1, backoffMs: 50_000 });
  await sim.advance(100);
  await sim.run(sim.entities.get("b")!.close());
  await sim.advance(45_000);
  assertEquals(sim.attempts.length, 1);
  await sim.finish([failing], 10_000);
});

Deno.test("no shard is lent to older code", async () => {
  const sim = await Workers.with({ a: { version: "2", older: { "1": () => {} } }, b: { version: "1" } });
  await sim.begin(sim.keysOn("a").slice(0, 3), { ms: 9_000 });
  await sim.advance(5_000);
  assertEquals([sim.attempts.length, sim.loans], [1, 0]);
});

Deno.test("a job that is incompatible with the borrowing worker's code returns to the worker that started it", async () => {
  using _ = recordLog();
  const release = (names: string[]) => ({
    special: async (_: Job, { step, sleep }: WorkflowContext<Job>) => {
      for (const name of names) await step(name, () => {});
      // A shorter sleep would keep the shard in place.
      await sleep(61_000);
    },
  });
  const sim = await Workers.with({ a: release(["fetch", "scan"]), b: release(["fetch"]) });
  const job = sim.keysOn("a", "special")[1]!;
  await sim.begin([job], { ms: 0 });
  await sim.advance(60_350);
  await sim.begin([sim.keysOn("a")[0]!], { ms: 1_000 });
  await sim.begin([sim.keysOn("a")[1]!], { ms: 1_000 });
  await sim.advance(1_000);
  assertEquals((await sim.run(sim.entities.get("a")!.at(Jobs, job).status())).kind, "held");
  await sim.finish([job], 3_000);
});

Deno.test("the shard of a held job is not lent, so the job is reported only once", async () => {
  using log = recordLog();
  const broken = { special: () => Promise.reject(new TypeError("A bug")) };
  const sim = await Workers.with({ a: broken, b: broken });
  await sim.begin([sim.keysOn("a", "special")[1]!], { ms: 0 });
  await sim.begin(sim.keysOn("a").slice(0, 1), { ms: 2_000 });
  await sim.begin([sim.keysOn("a")[1]!], { ms: 1 });
  await sim.advance(5_000);
  assertEquals([sim.loans, log.records.length], [0, 1]);
});

Deno.test("a worker that has just lost the store borrows nothing, and borrows when it is back", async () => {
  using _ = recordLog();
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, clip] = sim.keysOn("a") as [string, string];
  const fault = sim.partition(["b"], ["store"]);
  await sim.begin([video], { ms: 30_000 });
  await sim.begin([clip], { ms: 1 });
  await sim.advance(3_000);
  assertEquals(sim.loans, 0);
  fault.heal();
  await sim.finish([clip], 3_000);
});

Deno.test("no shard is lent to a worker that is closing", async () => {
  const sim = await Workers.with({ a: {}, b: { maxSteps: 4 } });
  await sim.begin(sim.keysOn("b").slice(0, 1), { ms: 4_000 });
  await sim.begin(sim.keysOn("a").slice(0, 3), { ms: 9_000 });
  await sim.run(sim.entities.get("b")!.close({ timeout: 30_000 }));
  assertEquals([sim.attempts.length, sim.view("a").lentShards], [2, 0]);
});

for (const [killed, survivor] of [["a", "b"], ["b", "a"]] as const) {
  Deno.test(`all jobs end if the ${killed === "a" ? "lender" : "borrower"} is killed during a loan`, async () => {
    using _ = recordLog();
    for (const afterMs of [240, 300, 305, 310, 400]) {
      const sim = await Workers.with({ a: {}, b: {} });
      const keys = sim.keysOn("a").slice(0, 3);
      await sim.begin(keys, { ms: 1_000 });
      await sim.advance(afterMs);
      sim.crash(killed);
      await sim.finish(keys, 20_000, survivor);
      for (const key of keys) assert(sim.hostsOf(key).slice(0, -1).every((host) => host === killed), key);
    }
  });
}

Deno.test("a job's steps stay on one worker through a database restart, also in a borrowed shard", async () => {
  using _ = recordLog();
  const clock = new ManualClock(1_000);
  const database = new RestartingStore(clock, SHARDS);
  await using nodes = new Nodes(database.store, clock);
  const hosts: Record<string, string> = {};
  const start = (name: string) =>
    nodes.start(name, (entities) =>
      entities.host(Jobs, async ({ ms, steps }, { step, key }) => {
        for (const n of upTo(steps!)) {
          await step(`part ${n}`, () => {
            if (!hosts[key]?.endsWith(name)) hosts[key] = (hosts[key] ?? "") + name;
            return new Promise<void>((resolve) => clock.schedule(ms, resolve));
          });
        }
      }, { strict: true, maxSteps: name === "a" ? 1 : 2 }));
  // The borrower's heartbeat comes first, so the lender finds the shard lost.
  const [, a] = [await start("b"), await start("a")];
  await clock.advance(7_000);
  const places = assignShards("job", SHARDS, ["a", "b"]);
  const keys = upTo(40).map(String).filter((key) => places[shardOf(key, SHARDS)] === "a").slice(0, 4);
  // The second and the third job are lent. The third is short, so b has room when the store restarts.
  for (const [n, key] of keys.entries()) await nodes.run(a.at(Jobs, key).start({ ms: 1_000, steps: n === 2 ? 2 : 12 }));
  await clock.advance(4_500);
  database.restart();
  await clock.advance(30_000);
  for (const key of keys) assertEquals((await nodes.run(a.at(Jobs, key).status())).kind, "done");
  assertEquals(keys.map((key) => hosts[key]), ["a", "b", "b", "a"]);
});

Deno.test("a job that was parked between two steps is not lent to another worker when it is unparked", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, job, clip] = sim.keysOn("a") as [string, string, string];
  {
    using _ = parkAll();
    await sim.begin([job], { ms: 10, steps: 2 });
    await sim.begin([video], { ms: 5_000 });
    await sim.advance(100);
  }
  // Seats are free again, and the next job that asks for one calls the parked job back.
  await sim.begin([clip], { ms: 1 });
  await sim.finish([job], 6_000);
  assertEquals(sim.hostsOf(job), ["a", "a"]);
});

Deno.test("a worker does not reclaim a shard that it is lending when a message for the shard arrives", async () => {
  const sim = await Workers.with({ a: {}, b: {}, c: {} });
  const [video, clip] = sim.keysOn("a") as [string, string];
  await sim.begin(sim.keysOn("c").slice(0, 1), { ms: 9_000 });
  sim.setDelay([100, 100], ["b"], ["store"]);
  await sim.begin([video], { ms: 9_000 });
  await sim.begin([clip], { ms: 100 });
  for (const _ of upTo(300)) {
    sim.entities.get("c")!.at(Jobs, clip).status();
    await sim.advance(10);
  }
  assertEquals([sim.hostsOf(clip), sim.loans], [["b"], 1]);
});

Deno.test("a worker whose steps keep failing borrows little, and borrows again when it has recovered", async () => {
  using _ = recordLog();
  let isBroken = true;
  const around = (_: unknown, run: () => unknown) => isBroken ? Promise.reject(new Error("The disk is full")) : run();
  const sim = await Workers.with({ a: {}, b: { steps: { around } } });
  const keys = sim.keysOn("a").slice(0, 30);
  await sim.begin(keys, { ms: 1_000 });
  await sim.advance(10_000);
  const statuses = await sim.run(Promise.all(keys.map((key) => sim.entities.get("a")!.at(Jobs, key).status())));
  assertLess(statuses.filter(({ kind }) => kind === "undone").length, 8);
  isBroken = false;
  await sim.begin(sim.keysOn("a", "later").slice(0, 10), { ms: 1_000 });
  await sim.advance(15_000);
  assertGreater(sim.attempts.filter(({ host }) => host === "b").length, 2);
  await sim.shutdown();
});

for (const how of ["rejected", "terminated"]) {
  Deno.test(`a worker whose last steps were all ${how} still borrows shards`, async () => {
    using _ = recordLog();
    const refuse = () => how === "rejected" ? Promise.reject(new Rejection("No")) : new Promise(() => {});
    const special = (_: Job, { step }: WorkflowContext<Job>) => step("check", refuse);
    const sim = await Workers.with({ a: { special }, b: { special } });
    for (const key of sim.keysOn("b", "special").slice(0, 3)) {
      await sim.begin([key], { ms: 0 });
      await sim.advance(100);
      await sim.run(sim.entities.get("a")!.at(Jobs, key).terminate());
    }
    const [video, clip] = sim.keysOn("a") as [string, string];
    await sim.begin([video], { ms: 8_000 });
    await sim.begin([clip], { ms: 100 });
    await sim.finish([clip], 700);
    await sim.shutdown();
  });
}

Deno.test("jobs whose retries keep timing out do not starve a new job of a step permit", async () => {
  using _ = recordLog();
  const sim = await Workers.with({ a: {}, b: {} });
  const [late, ...failing] = sim.keysOn("a").slice(0, 4) as [string];
  await sim.begin(sim.keysOn("b").slice(0, 1), { ms: 60_000 });
  await sim.begin(failing, { ms: 1, backoffMs: 100, failures: 99, failureMs: 4_000 });
  await sim.begin([late], { ms: 1 });
  await sim.finish([late], 45_000);
  await sim.shutdown();
});

Deno.test("looping jobs do not starve a new job of a step permit", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [late, ...loops] = sim.keysOn("a").slice(0, 4) as [string];
  await sim.begin(sim.keysOn("b").slice(0, 1), { ms: 60_000 });
  await sim.begin(loops, { ms: 50, steps: 500 });
  await sim.begin([late], { ms: 1 });
  await sim.finish([late], 5_000);
});

/** Only the loans of so many nodes, whose steps all wait at first. Shards never arrive. */
function fleet(size: number, probeStore = () => Promise.resolve()) {
  const clock = new ManualClock();
  const sent: string[] = [];
  const silent = new Set<string>();
  const names = upTo(size).map(String);
  const nodes: { permits: { room: number; waiting: number }; load: { isLoading: boolean }; loans: ShardLoans }[] = names
    .map((self) => {
      const permits = { room: 0, waiting: 1, requests: 0, pausedUntil: 0, changedAt: Infinity, shareWith: () => {} };
      const searches = { hasBegunWork: () => false, hasHeldCode: () => false, hasStickyJobs: () => false };
      const times = { waitedMs: 1_000, fullMs: 0, commitMs: 2, hasLongHistory: () => false };
      const load = {
        workflows: 1,
        waitingSteps: 1,
        isLoading: false,
        hasLendableJob: () => false,
        ...times,
        ...searches,
      };
      const ask = async (to: string, loan: LoanMessage): Promise<unknown> => {
        sent.push(`${loan.room ? "request" : "offer"} ${self}>${to}`);
        if (silent.has(to)) await new Promise(() => {});
        return { kind: "reply", value: await nodes[Number(to)]!.loans.receive(loan) };
      };
      const peers = { self, ask, trySend: (to: string, offer: never) => (ask(to, offer), "sent") } as unknown as Peers;
      const loans = new ShardLoans({
        shards: 64,
        ...{ kind: "job", clock, peers, permits, probeStore },
        partners: () => names.filter((name) => name !== self),
        loads: () => new Map([[0, load]]),
        lend: () => Promise.resolve(true),
      });
      return { permits, load, loans };
    });
  return { clock, sent, silent, nodes };
}

Deno.test("work stealing among 50 busy workers costs one offer per peer, and two more messages per free permit", async () => {
  const { clock, sent, nodes } = fleet(50);
  for (const { loans } of nodes) loans.refresh();
  await clock.advance(3_000);
  assertEquals(sent.splice(0).length, 50 * 49);
  nodes[7]!.permits.room = 1;
  await clock.advance(900);
  assertEquals(sent, ["request 7>0", "offer 0>7"]);
});

for (const [when, quietMs, pollsMs] of [["long ago", 50, 0], ["just now", 49, 50]] as const) {
  Deno.test(`a worker whose last attempt began or ended ${when} borrows ${pollsMs} ms after an offer`, async () => {
    const { clock, sent, nodes } = fleet(2);
    Object.assign(nodes[1]!.permits, { room: 1, waiting: 0, changedAt: -quietMs });
    // A request for work schedules a regular poll, which must not delay the answer to the offer.
    await nodes[1]!.loans.receive({ kind: "job", from: "0", room: 1 });
    await nodes[1]!.loans.receive({ kind: "job", from: "0" });
    await clock.advance(0);
    assertEquals(sent, pollsMs === 0 ? ["request 1>0"] : []);
    await clock.advance(pollsMs);
    assertEquals(sent, ["request 1>0"]);
  });
}

Deno.test("a worker borrows no shard while it is loading one", async () => {
  const { clock, sent, nodes } = fleet(2);
  nodes[1]!.permits.room = 1;
  nodes[1]!.load.isLoading = true;
  nodes[0]!.loans.refresh();
  await clock.advance(5_000);
  assertEquals(sent, ["offer 0>1"]);
});

Deno.test("a worker that wants to borrow a shard probes an unresponsive store only once", async () => {
  let asked = 0;
  const { clock, nodes } = fleet(2, () => new Promise(() => asked++));
  nodes[1]!.permits.room = 1;
  nodes[0]!.loans.refresh();
  await clock.advance(5_000);
  assertEquals(asked, 1);
});

Deno.test("a worker with high store latency keeps a borrowed shard until it has loaded its job", async () => {
  const sim = await Workers.with({ a: {}, b: {} });
  const [video, clip] = sim.keysOn("a") as [string, string];
  sim.setDelay([700, 700], ["b"], ["store"]);
  await sim.begin([video], { ms: 60_000 });
  await sim.begin([clip], { ms: 100 });
  await sim.finish([clip], 30_000);
  assertEquals([sim.hostsOf(clip), sim.loans], [["b"], 1]);
});

Deno.test("work stealing sets no timer and sends no message while workers are idle", async () => {
  const { clock, sent, nodes } = fleet(3);
  for (const { loans } of nodes) loans.refresh();
  await clock.advance(200);
  for (const { permits } of nodes) [permits.room, permits.waiting] = [1, 0];
  await clock.advance(300);
  sent.length = 0;
  clock.schedule = () => fail("It has set a timer");
  for (const { loans } of nodes) loans.refresh();
  await clock.advance(60_000);
  assertEquals(sent, []);
});

Deno.test("work stealing skips an unresponsive lender, and resends a lost offer", async () => {
  const { clock, sent, silent, nodes } = fleet(3);
  silent.add("0");
  for (const { loans } of nodes) loans.refresh();
  await clock.advance(200);
  sent.length = 0;
  nodes[2]!.permits.room = 1;
  await clock.advance(1_300);
  assertEquals(sent.filter((line) => line.startsWith("request")), ["request 2>0", "request 2>1"]);
  await clock.advance(30_000);
  nodes[1]!.loans.refresh();
  await clock.advance(100);
  assert(sent.includes("offer 1>0"));
});
