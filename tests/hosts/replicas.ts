// Replicas that are given only a URL, each on a host of its own. `deno task test:slow replicas` runs these tests.

import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import { whyNoServer } from "../../.tools/postgres/binaries.ts";
import { behindPgBouncer, hasPgBouncer } from "../postgres/pgbouncer.ts";
import { Replica, totals } from "../postgres/replicas/process.ts";
import type { Setup } from "../postgres/replicas/program.ts";
import { ServiceNode } from "../postgres/service/node.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { type Host, startHosts } from "./network.ts";

/** The addresses of the database. The second one is from a range for documentation, and stands for a public one. */
const [PRIVATE, PUBLIC] = ["10.0.0.100", "203.0.113.100"];

/** PostgreSQL does not run as root, and the namespaces of an ordinary user have no other user. */
const hasOneUser = (await Deno.readTextFile("/proc/self/uid_map")).trim().endsWith(" 1");
const ignore = hasOneUser || whyNoServer() !== undefined;

const hosts = await startHosts(4, [PRIVATE, PUBLIC]);
const [one, two, three, four] = hosts as [Host, Host, Host, Host];
for (const [at, host] of hosts.entries()) await host.run("ip", "addr", "add", `203.0.113.${at + 1}/24`, "dev", "eth0");
await Deno.writeTextFile("/run/hba.conf", "host all all all scram-sha-256\n");

type Start = (host: Host, setup?: Partial<Setup>) => Promise<Replica>;

/** A test with a server of its own. The processes that it starts are killed at its end. */
function test(name: string, act: (start: Start, url: string) => Promise<void>, isIgnored = false): void {
  Deno.test({ name, ignore: ignore || isIgnored }, async () => {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(
      await PostgresServer.start({ settings: ["listen_addresses=*", "hba_file=/run/hba.conf"] }),
    );
    const url = server.url.replace("127.0.0.1", PRIVATE);
    await Promise.all(hosts.map((host) => host.allow()));
    await act(async (host, setup) => stack.use(await Replica.start({ url, ...setup }, (c) => host.command(c))), url);
  });
}

async function assertCluster(replicas: readonly Replica[]): Promise<void> {
  const addrs = replicas.map(({ addr }) => addr).sort().join();
  for (const replica of replicas) {
    await until(async () => (await replica.members()).sort().join() === addrs, "A cluster");
  }
}

/** Drops what a host sends to, or gets from, some addresses. */
async function cut(host: Host, ...others: string[]): Promise<void> {
  await host.rules("in", ...others.map((other) => `ip saddr ${other} drop`));
  await host.rules("out", ...others.map((other) => `ip daddr ${other} drop`));
}

/** Kills three replicas, and returns how long it takes until a new one has answered for all keys. */
async function replaceAll(start: Start, setup: Partial<Setup>, beforeKill: () => Promise<unknown>): Promise<number> {
  const old = await Promise.all([one, two, three].map((host) => start(host, setup)));
  await assertCluster(old);
  assertEquals(await old[0]!.add(), totals(1));
  await beforeKill();
  await Promise.all(old.map((replica) => replica.kill()));
  const killedAt = performance.now();
  assertEquals(await (await start(four, setup)).add(), totals(2));
  const ms = Math.round(performance.now() - killedAt);
  console.log(`A new replica has answered ${ms} ms after the kill`);
  return ms;
}

test("Replicas that start together listen only on their private addresses, and share their actors", async (start) => {
  const replicas = await Promise.all([one, two, three].map((host) => start(host)));
  await assertCluster(replicas);
  for (const [at, replica] of replicas.entries()) {
    const listening = (await hosts[at]!.run("ss", "-Hltn")).trim().split("\n").map((line) => line.split(/\s+/)[3]);
    assertEquals([listening, replica.addr!.split(":")[0]], [[replica.addr], hosts[at]!.address]);
    assertEquals(await replica.add(), totals(at + 1));
  }
});

test("With a public address a replica listens on loopback, and a second one asks for `listen`", async (start, url) => {
  const setup = { url: url.replace(PRIVATE, PUBLIC) };
  const first = await start(one, setup);
  assertMatch(first.addr!, /^127\.0\.0\.1:/);
  await assertRejects(() => start(two, setup), Error, "On every replica, set the option listen");
  assertEquals(await first.add(), totals(1));
  await first.stop();
  const replicas = await Promise.all([one, two].map((host) => start(host, { ...setup, listen: host.address })));
  await assertCluster(replicas);
  assertEquals(await replicas[1]!.add(), totals(2));
});

test("Replicas behind PgBouncer find each other", (start, url) =>
  behindPgBouncer(url, async (pooled) => {
    const replicas = await Promise.all([one, two].map((host) => start(host, { url: pooled })));
    await assertCluster(replicas);
    for (const n of [1, 2, 3, 4]) assertEquals(await replicas[n % 2]!.add(), totals(n));
    for (const replica of replicas) await replica.stop();
  }, PRIVATE), !hasPgBouncer);

test("A rolling deployment under load fails no call", async (start) => {
  const running = await Promise.all([one, two].map((host) => start(host)));
  let calls = 0;
  for (const host of [three, four]) {
    const caller = running.at(-1)!;
    let isReplaced = false;
    const replacing = start(host).then(async (replica) => {
      running.push(replica);
      await until(async () => (await replica.events()).includes("shard-taken"), "It gets shards");
      await running.shift()!.stop();
    }).finally(() => isReplaced = true);
    for (; !isReplaced; await delay(20)) assertEquals(await caller.add(), totals(++calls));
    await replacing;
  }
  await assertCluster(running);
  assertEquals(await running[1]!.add(), totals(calls + 1));
});

test("After all replicas were killed, a new one does not wait for their leases", async (start) => {
  // A lease lasts 10 s. The goal is 5 s, which a busy machine may miss.
  assert(await replaceAll(start, {}, () => Promise.resolve()) < 8_000);
});

const vanish = () => cut(four, one.address, two.address, three.address);

test("A new replica does not wait for the leases of killed replicas whose addresses have vanished", async (start) => {
  assert(await replaceAll(start, {}, vanish) < 8_000);
});

test("A new replica waits for the lease of a vanished one that has a singleton", async (start) => {
  assert(await replaceAll(start, { hasSingleton: true }, vanish) > 8_000);
});

test("A replica that restarts on a fixed port replaces its predecessor", async (start) => {
  const setup = { listen: `${one.address}:7946` };
  const old = await start(one, setup);
  assertEquals(await old.add(), totals(1));
  await old.kill();
  const killedAt = performance.now();
  assertEquals(await (await start(one, setup)).add(), totals(2));
  assert(performance.now() - killedAt < 8_000);
});

test("A partition between replicas loses no change, and heals", async (start) => {
  const replicas = await Promise.all([one, two].map((host) => start(host)));
  await assertCluster(replicas);
  const [first, second] = replicas as [Replica, Replica];
  assertEquals(await first.add(), totals(1));
  await cut(one, two.address);
  await until(async () => [...await first.members(), ...await second.members()].length === 2, "Each is alone");
  const sides = await Promise.all([first.add(), second.add()]);
  await one.allow();
  await assertCluster(replicas);
  for (const [at, last] of (await second.add()).entries()) {
    const results = sides.map((side) => side[at]);
    // Both sides answer for a key whose shard has moved meanwhile, but never from the same state.
    const answered = results.filter((result) => typeof result === "number").sort();
    assert(["2", "2,3"].includes(answered.join()), results.join());
    // A message that was on its way may have arrived when the network came back.
    const unknown = results.filter((result) => `${result}`.startsWith("unknown"));
    const unanswered = Number(last) - 2 - answered.length;
    assert(unanswered >= 0 && unanswered <= unknown.length, `${last} after ${results}`);
  }
});

test("A replica whose lease was ended while it ran answers nothing from its old state", async (start) => {
  const first = await start(one);
  assertEquals(await first.add(), totals(1));
  await cut(one, PRIVATE, two.address);
  const second = await start(two);
  assertEquals(await second.add(), totals(2));
  await one.allow();
  const late = await first.add();
  assert(late.every((total) => total === 3 || typeof total === "string"), `${late}`);
});

test("A fully partitioned replica rejoins with one that started during the partition", async (start) => {
  const first = await start(one);
  assertEquals(await first.add(), totals(1));
  await cut(one, PRIVATE, two.address);
  const second = await start(two);
  assertEquals(await second.add(), totals(2));
  await one.allow();
  await assertCluster([first, second]);
  assertEquals(await first.add(), totals(3));
});

for (const [how, chain] of [["in", one], ["out", two]] as const) {
  test(`A new replica is refused without disruption if a firewall blocks the running one's ${how}bound connections`, async (start) => {
    const first = await start(one);
    assertEquals(await first.add(), totals(1));
    await chain.rules("in", "tcp flags & (syn | ack) == syn drop");
    const { message } = await assertRejects(() => start(two), Error);
    assertStringIncludes(message, `a replica at ${first.addr} uses it`);
    assertStringIncludes(message, "one process with Entities.open(system, { store })");
    assertEquals(await first.add(), totals(2));
    assertEquals((await first.events()).filter((kind) => /lost|given-up/.test(kind)), []);
    assertStringIncludes(message, "pass { listen: false }");
    assertEquals(await (await start(two, { listen: false })).add(), totals(3));
    assertEquals(await two.run("ss", "-Hltn"), "");
  });
}

test("On a closed network, the starter's web process and worker are replaced without a failed call", async (_, url) => {
  // Only the platform's router gets in.
  for (const host of hosts) await host.rules("in", `ip saddr != ${PRIVATE} drop`);
  await using stack = new AsyncDisposableStack();
  const deploy = (roles: Readonly<Record<"web" | "worker", Host>>) =>
    Promise.all(
      Object.entries(roles).map(async ([role, host]) => {
        const node = stack.use(new ServiceNode(role, host));
        await node.start({ DATABASE_URL: url, LISTEN: "false", ROLE: role });
        return node;
      }),
    );
  let nodes = await deploy({ web: one, worker: two });
  const call = async (method: string, path: string, body?: object) => {
    const response = await fetch(new URL(path, nodes[0]!.url), { method, body: JSON.stringify(body) });
    const answer = await response.json();
    assert(response.ok, `${path}: ${JSON.stringify(answer)}`);
    return answer;
  };
  let [transfers, isReplaced] = [0, false];
  const customer = async (from: string) => {
    await call("PUT", `/wallets/${from}`);
    for (let n = 0; !isReplaced; n++, transfers++, await delay(200)) {
      await call("PUT", `/wallets/${from}/deposits/${n}`, { cents: 1 });
      await call("PUT", `/transfers/${from}-${n}`, { from, to: "shop", cents: 1 });
    }
  };
  const replace = async () => {
    const old = nodes;
    await until(() => transfers > 50, "There is load");
    nodes = await deploy({ web: three, worker: four });
    await delay(5_000);
    const signalledAt = performance.now();
    await Promise.all([old[0]!.stop("SIGINT"), old[1]!.stop("SIGTERM")]);
    console.log(`The old processes have ended ${Math.round(performance.now() - signalledAt)} ms after their signals`);
    await delay(3_000);
  };
  await call("PUT", "/wallets/shop");
  await Promise.all([replace().finally(() => isReplaced = true), ...[..."abcdefgh"].map(customer)]);
  await until(async () => (await call("GET", "/wallets/shop")).cents === transfers, "Each transfer has arrived once");
  console.log(`${2 * transfers} requests have succeeded`);
});

test("Single-process instances that overlap during a deployment lose no change", async (start) => {
  await cut(one, two.address);
  const old = await start(one, { isAlone: true });
  const answered: number[][] = totals(0).map(() => []);
  const add = async (instance: Replica) => {
    const results = await instance.add();
    for (const [at, total] of results.entries()) if (typeof total === "number") answered[at]!.push(total);
    return results;
  };
  await add(old);
  let isClosed = false;
  const oldLoad = (async () => {
    while (!(isClosed = (await old.events()).includes("closed"))) await add(old);
  })();
  const fresh = await start(two, { isAlone: true });
  await until(async () => {
    assertEquals((await add(fresh)).filter((total) => typeof total === "string"), []);
    return isClosed;
  }, "The old instance closes");
  await oldLoad;
  assert((await add(old)).every((total) => typeof total === "string"));
  await old.stop();
  await add(fresh);
  // A change that was lost, or made on two copies of an actor, would show as a total that is answered twice.
  for (const ofKey of answered) assertEquals([new Set(ofKey).size, Math.max(...ofKey)], [ofKey.length, ofKey.at(-1)]);
  await assertRejects(() => start(three), Error, "Stop all of those first");
});
