// The failed jobs and slow queues in troubles.json, and what it costs the store to find them.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { FAILED_EARLIER_MS, FAILED_RECENTLY_MS, SLOW_QUEUE_MS, UNDONE_READ_MAX } from "../../../src/observer/limits.ts";
import { observer } from "../../../src/observer/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, Rejection } from "../../../mod.ts";
import { Entities, MemoryStore, type Store, workflow } from "../../../src/durable/mod.ts";
import { interceptedStore } from "../../../src/testing/intercepted_store.ts";
import { engineOf, turn, Writer } from "../../src/durable/engines.ts";
import "../../support/quiet.ts";
import { client, TOKEN } from "./client.ts";

const Mails = workflow<string, unknown>("mail");

function setUp(database: Store = new MemoryStore()) {
  const sim = new Simulation({ seed: 5 });
  const provider = { isDown: true, sent: [] as string[] };
  const start = (host: string, isClustered = false) =>
    sim.start(host, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = isClustered ? new ClusterNode(host, process.addr, process) : undefined;
      await node?.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(database), node });
      entities.host(Mails, async (way, { key, step, sleep }) => {
        if (way === "sleeps") await sleep(1e9);
        const sent = step("send", () => {
          if (way === "rejected") throw new Rejection("No such address");
          if (provider.isDown) throw new Error(way === "limited" ? "HTTP 429" : `HTTP 503 for request ${key}0`);
          provider.sent.push(key);
        }, { tries: way === "limited" ? 1 : 2, backoff: () => 10 });
        await (way !== "wrapped" ? sent : sent.catch((cause) => Promise.reject(new Rejection("Not sent", { cause }))));
      }, { strict: true, timeout: 60_000, queue: { concurrency: 5, group: String } });
      const page = observer(system, { cluster: node, clock: process.clock, token: TOKEN, admin: true });
      const run = async (way: string, ...keys: string[]) => {
        for (const key of keys) await sim.run(entities.at(Mails, key).start(way));
        await sim.advance(3_000);
      };
      const { read, post } = client(page, (promise) => sim.run(promise));
      const failures = async () =>
        (await read("troubles.json")).recentFailures.map(({ count, cause }: never) => `${count} ${cause}`);
      return { entities, run, read, post, failures };
    });
  return { sim, start, provider };
}

const OUTAGE = 'Step "send" failed # times: HTTP 503 for request #';

Deno.test("an observer without data or control counts failed jobs, but shows neither keys nor errors", async () => {
  const { sim, start } = setUp();
  const { entities, run } = await start("a");
  await run("plain", "ada@example.com");
  await run("limited", "bob@example.com");
  const failuresWith = async (rights: object) => {
    using page = observer(entities.system, { clock: entities.system.clock, token: TOKEN, ...rights });
    return (await client(page, (promise) => sim.run(promise)).read("troubles.json")).recentFailures;
  };
  const hidden = await failuresWith({});
  assertEquals(hidden.map(({ kind, count }: never) => ({ kind, count })), [{ kind: "mail", count: 2 }]);
  assertEquals(JSON.stringify(hidden).match(/example\.com|HTTP/g), null);
  for (const rights of [{ data: true }, { control: true }]) {
    assert(JSON.stringify(await failuresWith(rights)).includes("bob@example.com"));
  }
});

Deno.test("jobs that have failed for good are grouped by error, without rejections and cancellations", async () => {
  const { sim, start } = setUp();
  const { entities, run, read, failures } = await start("a");
  await run("rejected", "r1", "r2");
  await run("sleeps", "cancelled", "terminated", "late");
  await sim.run(entities.at(Mails, "cancelled").cancel());
  await sim.run(entities.at(Mails, "terminated").terminate());
  assertEquals(await failures(), []);
  await run("plain", "1", "2", "3", "4");
  await run("wrapped", "5", "6");
  await run("limited", "7", "8", "9");
  assertEquals(await failures(), [
    `4 ${OUTAGE}`,
    '3 Step "send" failed once: HTTP 429',
    `2 Not sent: ${OUTAGE}`,
  ]);
  await sim.advance(60_000);
  assertEquals((await failures()).at(-1), "1 The workflow has timed out after # ms");
  const { total, groups, undone } = await read("troubles.json");
  assertEquals([total, groups], [0, []], "scripts that alert on these fields see no change");
  assertEquals(undone, [{ kind: "mail", count: 14, failed: 10, isPartial: false }]);
  await run("sleeps", "cancelled later");
  await sim.advance(FAILED_RECENTLY_MS + 60_000);
  assertEquals(await failures(), []);
  await run("sleeps", "cancelled last");
  await sim.run(entities.at(Mails, "cancelled last").cancel());
  await sim.advance(3_000);
  assertEquals((await read("troubles.json")).undone[0].count, 16);
});

Deno.test("the rerun of a group leaves out old failures with the same error", async () => {
  const { sim, start, provider } = setUp();
  const { run, read, post, failures } = await start("a");
  await run("plain", "1");
  await sim.advance(FAILED_RECENTLY_MS);
  await run("plain", "2", "3");
  const [{ cause, since, count }] = (await read("troubles.json")).recentFailures;
  provider.isDown = false;
  const filter = { status: "undone", cause, since: new Date(since).toISOString() };
  await post({ action: "rerun", kind: "mail", filter, count });
  assertEquals(await failures(), []);
  await sim.advance(3_000);
  assertEquals(provider.sent.sort(), ["2", "3"]);
});

Deno.test("failures that are too old for their group are mentioned for a day, and failedSince selects them", async () => {
  const { sim, start, provider } = setUp();
  const { run, read, post, failures } = await start("a");
  await run("plain", "1", "2");
  await sim.advance(FAILED_RECENTLY_MS);
  await run("plain", "3");
  const earlier = async () => (await read("troubles.json")).undone[0].earlierFailures;
  const [{ cause, failedSince }] = (await read("troubles.json")).recentFailures;
  provider.isDown = false;
  await post({ action: "rerun", kind: "mail", filter: { cause, failedSince: new Date(failedSince) }, count: 1 });
  assertEquals([await failures(), provider.sent, (await earlier()).count], [[], ["3"], 2]);
  const list = `workflows.json?kind=mail&limit=1&failedSince=${new Date((await earlier()).failedSince).toISOString()}`;
  const page = await read(list);
  const next = await read(`${list}&after=${page.next}`);
  assertEquals([page.workflows[0].key, next.workflows[0].key, next.next], ["2", "1", undefined]);
  await sim.advance(FAILED_EARLIER_MS);
  assertEquals(await earlier(), undefined);
});

Deno.test("a failure is no longer listed once a fork has taken over its work", async () => {
  const memory = new MemoryStore();
  const { start, provider } = setUp(memory);
  const { run, post, failures } = await start("a");
  await run("plain", "1", "2");
  provider.isDown = false;
  await post({ action: "fork", kind: "mail", key: "1", to: "1b" });
  assertEquals(await failures(), [`1 ${OUTAGE}`]);
  const rows = await engineOf(memory).findUndone({ kind: "mail", before: { endedAt: 1e15, stream: "" }, limit: 9 });
  assertEquals(
    rows.map(({ tags }) => tags).sort(),
    ['["step \\"send\\"","forked"]', '["step \\"send\\""]'],
    "The tag is stored",
  );
});

Deno.test("a failure is listed behind any number of workflows that started later and ended earlier", async () => {
  const memory = new MemoryStore();
  const { sim, start } = setUp(memory);
  const row = { status: "undone", version: "0", added: 0, tags: "[]" } as const;
  const cancelled = { ...row, startedAt: -2 * FAILED_RECENTLY_MS, endedAt: -FAILED_RECENTLY_MS, text: '"cancelled"' };
  const failed = { ...row, startedAt: -FAILED_EARLIER_MS, endedAt: 1, text: JSON.stringify('Step "a" failed once') };
  const rows = Array.from({ length: UNDONE_READ_MAX }, (_, n) => turn(`mail/${n}`, { run: cancelled }));
  await (await Writer.of(engineOf(memory))).write(...rows, turn("mail/old", { run: failed }));
  const { read, failures } = await start("a");
  await sim.advance(1_000);
  assertEquals(await failures(), ['1 Step "a" failed once']);
  assertEquals((await read("troubles.json")).undone, [{
    kind: "mail",
    count: UNDONE_READ_MAX,
    failed: 1,
    isPartial: true,
  }]);
});

Deno.test("a count of earlier failures says that it is cut", async () => {
  const memory = new MemoryStore();
  const { start } = setUp(memory);
  const [startedAt, text] = [-2 * FAILED_RECENTLY_MS, JSON.stringify('Step "a" failed once')];
  const run = { status: "undone", version: "0", added: 0, tags: "[]", startedAt, endedAt: startedAt, text } as const;
  const rows = Array.from({ length: UNDONE_READ_MAX + 1 }, (_, n) => turn(`mail/${n}`, { run }));
  await (await Writer.of(engineOf(memory))).write(...rows);
  const [{ earlierFailures, missesRecent }] = (await (await start("a")).read("troubles.json")).undone;
  assertEquals([earlierFailures.count, missesRecent], [UNDONE_READ_MAX, true]);
});

Deno.test("failures are listed after their node has died, and until they are rerun through another node", async () => {
  const { sim, start, provider } = setUp();
  const [a, b] = [await start("a", true), await start("b", true)];
  await sim.advance(5_000);
  assertEquals(await a.failures(), []);
  await b.run("plain", "1", "2", "3", "4");
  assertEquals(await a.failures(), [`4 ${OUTAGE}`]);
  sim.crash("b");
  const c = await start("c", true);
  await sim.advance(30_000);
  assertEquals([await a.failures(), await c.failures()], [[`4 ${OUTAGE}`], [`4 ${OUTAGE}`]]);
  provider.isDown = false;
  await c.post({ action: "rerun", kind: "mail", filter: { status: "undone" }, count: 4 });
  await sim.advance(3_000);
  assertEquals(await a.failures(), []);
});

Deno.test("failures stay listed while the store is too slow to search for more", async () => {
  let isSlow = false;
  const { sim, start } = setUp(interceptedStore(new MemoryStore(), {
    call: (call, method) => method === "findUndone" && isSlow ? new Promise(() => {}) : call(),
  }));
  const { run, failures } = await start("a");
  await run("plain", "1");
  assertEquals(await failures(), [`1 ${OUTAGE}`]);
  await sim.advance(2_000);
  isSlow = true;
  assertEquals(await failures(), [`1 ${OUTAGE}`]);
});

Deno.test("a count by error stops reading once its request has timed out", async () => {
  const memory = new MemoryStore();
  const run = {
    status: "undone",
    version: "0",
    startedAt: 1,
    endedAt: 1,
    text: '"503"',
    added: 0,
    tags: "[]",
  } as const;
  const rows = Array.from({ length: 3_000 }, (_, n) => turn(`mail/${n}`, { run }));
  await (await Writer.of(engineOf(memory))).write(...rows);
  let delay = (): Promise<void> => Promise.resolve();
  let reads = 0;
  const { sim, start } = setUp(interceptedStore(memory, {
    call(call, method) {
      if (method !== "findRuns") return call();
      reads++;
      return delay().then(call);
    },
  }));
  const { entities, read } = await start("a");
  delay = () => new Promise((resolve) => entities.system.clock.schedule(4_000, resolve));
  assertMatch((await read("count.json?kind=mail&error=503")).error, /has not answered/);
  const before = reads;
  await sim.advance(20_000);
  assertEquals(reads, before);
});

Deno.test("a queue is listed once its oldest job has waited for long, unless that job's group is paused", async () => {
  const { sim, start } = setUp();
  const { entities, read, post } = await start("a");
  const Exports = workflow("export", (tenant: string) => Promise.resolve(tenant));
  entities.host(Exports, { queue: { group: String, rate: { count: 1, per: 86_400_000 } } });
  for (const key of ["1", "2", "3"]) await sim.run(entities.at(Exports, key).start("acme"));
  const slow = async () => (await read("troubles.json")).slowQueues.map(({ kind, waiting }: never) => [kind, waiting]);
  await sim.advance(SLOW_QUEUE_MS - 10_000);
  assertEquals(await slow(), []);
  await sim.advance(11_000);
  assertEquals(await slow(), [["export", 2]]);
  await post({ action: "pause-queue", kind: "export", group: "acme" });
  assertEquals(await slow(), []);
  await post({ action: "resume-queue", kind: "export", group: "acme" });
  assertEquals(await slow(), [["export", 2]]);
});

/**
 * The calls of the store in two minutes of an open overview, which reads these routes every two seconds. The counts of
 * the queue's jobs are checked separately.
 */
async function idleCost(undone: number): Promise<number> {
  const memory = new MemoryStore();
  const run = { status: "undone", version: "0", endedAt: 1, text: '"No such address"', added: 0, tags: "[]" } as const;
  const rows = Array.from({ length: undone }, (_, n) => turn(`mail/${n}`, { run: { ...run, startedAt: n } }));
  await (await Writer.of(engineOf(memory))).write(...rows);
  let calls: string[] = [];
  const { sim, start } = setUp(interceptedStore(memory, { call: (call, method) => (calls.push(method), call()) }));
  const { read } = await start("a");
  await read("queues.json?kind=mail");
  await sim.advance(5_000);
  calls = [];
  for (let n = 0; n < 60; n++) {
    for (const route of ["troubles.json", "kinds.json", "queues.json?kind=mail"]) await read(route);
    await sim.advance(2_000);
  }
  const counts = calls.filter((method) => method === "countJobs").length;
  // Each refresh counts the jobs once, and the survey does so once a minute.
  assert(counts <= 60 + 2, `${counts} counts of jobs`);
  // A census of one page takes two calls.
  return calls.length - 2 * counts;
}

Deno.test("an idle overview costs the store little, however many workflows are undone", async () => {
  const [none, many, more] = [await idleCost(0), await idleCost(UNDONE_READ_MAX), await idleCost(3 * UNDONE_READ_MAX)];
  assertEquals(more, many);
  // Five calls for each refresh is what the held and failing workflows may cost. The survey must fit in beside them.
  assert(none <= many && many <= 5 * 60, `${none} and ${many} calls`);
});
