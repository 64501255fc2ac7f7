import { assertEquals } from "@std/assert";
import { among, gather, type NodeProcess } from "../support/node_process.ts";
import { type Host, startHosts } from "./network.ts";

/**
 * Hosts on which the name "pods" stands for all of them, with the own address first, as resolvers have it. Each also
 * has a name of its own, "pod-1" and so on.
 */
async function startPods(count: number): Promise<Host[]> {
  const hosts = await startHosts(count);
  for (const host of hosts) {
    const others = hosts.filter((other) => other !== host);
    const own = hosts.map(({ address }, i) => `${address} pod-${i + 1}`);
    await host.names([...[host, ...others].map(({ address }) => `${address} pods`), ...own]);
  }
  return hosts;
}

/**
 * Waits until a node reports that `seed` has led back to the node, at `address`. Earlier reports may give other
 * reasons: while the resolver is slow, for example, the node dials the seed's name instead of its addresses.
 */
async function reportsItself(node: NodeProcess, seed: string, address: string = seed): Promise<void> {
  const reason = `No other node answers at ${address}`;
  await node.line(`unreachable ${seed}: ${reason}`, (line) => {
    if (line.kind !== "event" || line.event.kind !== "unreachable") return false;
    return line.event.addr === seed && JSON.stringify(line.event.error).includes(reason);
  });
}

const SEEDS = { seeds: ["pods:7000"] };
const ALL_UP = ["node-1 up", "node-2 up", "node-3 up"];

Deno.test("three hosts started together with one shared DNS seed form a cluster", async () => {
  const hosts = await startPods(3);
  // They advertise their own names, as the pods of a StatefulSet do.
  const start = (host: Host, i: number) =>
    host.node(`node-${i + 1}`, { ...SEEDS, options: { advertise: `pod-${i + 1}:7000` } });
  await among(gather(hosts.map(start)), async (nodes) => {
    for (const node of nodes) {
      await node.ready();
      await node.sees(ALL_UP);
    }
  });
});

Deno.test("hosts started one by one with a shared DNS seed form a cluster, and the first reports its wait", async () => {
  const [one, two, three] = await startPods(3);
  await using first = await one!.node("node-1", SEEDS);
  await reportsItself(first, "pods:7000", "10.0.0.1:7000");
  assertEquals(first.lines.some(({ kind }) => kind === "ready"), false);
  await using second = await two!.node("node-2", SEEDS);
  await Promise.all([first.ready(), second.ready()]);
  await using third = await three!.node("node-3", SEEDS);
  await third.ready();
  for (const node of [first, second, third]) await node.sees(ALL_UP);
});

Deno.test("a node joins through a load balancer that first routes it to itself", async () => {
  const [one, two] = await startPods(2);
  await two!.run("ip", "route", "add", "10.96.0.1/32", "dev", "eth0");
  await two!.run("nft", "add table ip nat");
  await two!.run("nft", "add chain ip nat out { type nat hook output priority -100; }");
  // The route changes only after the report. A node's periodic reconnect may replace its first connection during the
  // handshake, so behind a round-robin balancer it could join without ever noticing that it had reached itself.
  const routeTo = ({ address }: Host): Promise<string> =>
    two!.run("nft", `insert rule ip nat out ip daddr 10.96.0.1 tcp dport 7000 dnat to ${address}`);
  await routeTo(two!);
  await using first = await one!.node("node-1");
  await first.ready();
  await using second = await two!.node("node-2", { seeds: ["10.96.0.1:7000"] });
  await reportsItself(second, "10.96.0.1:7000");
  await routeTo(one!);
  await second.ready();
  for (const node of [first, second]) await node.sees(["node-1 up", "node-2 up"]);
});
