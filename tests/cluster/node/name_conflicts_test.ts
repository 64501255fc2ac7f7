import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { recordLog } from "../../support/recorded_log.ts";

const NAMES = Array.from({ length: 30 }, (_, i) => `counter-${i}`);

for (
  const [what, skewMs, joinsFirst, winner] of [
    ["the earlier registration wins a name conflict with a joining node", 0, false, "first"],
    ["the earlier registration wins if the joining node's clock is ahead", 60_000, false, "first"],
    ["a node whose clock is behind does not win names that it knows are taken", -60_000, true, "first"],
    ["nodes agree on a name's owner when clock skew favours the joining node", -60_000, false, "second"],
  ] as const
) {
  Deno.test(what, { permissions: "none" }, async () => {
    await using cluster = new Cluster();
    const { clock } = cluster;
    await clock.advance(100_000);
    const [first, witness] = await cluster.start("first", "witness");
    for (const name of NAMES) first!.registerActor(name, "Counter");
    await clock.advance(20);
    const second = cluster.node("second", {
      clock: {
        tickMs: 0,
        now: () => clock.now() + skewMs,
        schedule: clock.schedule.bind(clock),
        yield: () => clock.yield(),
      },
    });
    if (joinsFirst) await cluster.run(second.join([first!.addr]));
    for (const name of NAMES) second.registerActor(name, "Counter");
    if (!joinsFirst) await cluster.run(second.join([first!.addr]));
    await clock.advance(5_000);
    const owners = [first!, second, witness!].flatMap((node) => NAMES.map((name) => node.lookupActor(name)?.node));
    assertEquals(new Set(owners), new Set([winner]));
  });
}

Deno.test("a lost name conflict is logged once, and a shared group name is not", { permissions: "none" }, async () => {
  using log = recordLog();
  await using cluster = new Cluster();
  const [first] = await cluster.start("first");
  const second = new ClusterNode("second", "second:7000", {
    clock: cluster.clock,
    transport: cluster.hosts.of("second"),
  });
  for (const node of [first!, second]) {
    node.registerActor("leader", "Leader");
    node.registerActor("workers", "Worker", { group: true });
    await cluster.clock.advance(20);
  }
  await cluster.run(second.join([first!.addr]));
  await cluster.clock.advance(10_000);
  await cluster.run(second.leave());
  assertEquals(log.records.map(({ code, subject }) => [code, subject]), [["name-lost", "leader"]]);
});

Deno.test(
  "a reader gets a name-lost event for each of 2,000 names that are lost at once",
  { permissions: "none" },
  async () => {
    await using cluster = new Cluster();
    const [first] = await cluster.start("first");
    const second = cluster.node("second");
    const names = Array.from({ length: 2_000 }, (_, i) => `session-${i}`);
    for (const node of [first!, second]) {
      for (const name of names) node.registerActor(name, "Session");
      await cluster.clock.advance(20);
    }
    const unread = second.events;
    await cluster.run(second.join([first!.addr]));
    await cluster.clock.advance(10_000);
    await cluster.run(second.leave());
    const lost = (await Array.fromAsync(unread)).flatMap((event) => event.kind === "name-lost" ? event.name : []);
    assertEquals(lost.toSorted(), names.toSorted());
  },
);
