// The manifests of the pages "Deploy" and "Deploy a cluster", in a simulated update and a simulated drain.

import { ask, MethodActor } from "@cinema/cinema";
import { type Entities, entity } from "@cinema/cinema/durable";
import { assertEquals } from "@std/assert";
import { readText } from "../../../.tools/lint/source_tree.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/quiet.ts";
import { type Settings, StatefulSet } from "./stateful_set.ts";

needs("read");

const USERS = 30;

class Cart extends MethodActor {
  items: number;
  constructor(items = 0) {
    super();
    this.items = items;
  }
  add(): number {
    return ++this.items;
  }
  count(): number {
    return this.items;
  }
}
const Carts = entity<Cart>("cart");

function host(entities: Entities): void {
  const options = { handover: ({ items }: Cart) => items, idleTimeout: 3_600_000 };
  entities.hostInMemory(Carts, (_key, items?: number) => new Cart(items), options);
}

/** Reads the two settings that decide about losses from the manifest of a page. */
async function manifestOf(page: string): Promise<Pick<Settings, "advertisesIp" | "hasBudget">> {
  const text = await readText(`examples/guide/production/${page}.md`);
  const variable = /name: ADVERTISE, value: "\$\((\w+)\)/.exec(text)?.[1];
  const labels = /metadata: { labels: ({.*?}) }/.exec(text)![1];
  const budget = /kind: PodDisruptionBudget[^`]*/.exec(text)?.[0] ?? "";
  return {
    advertisesIp: new RegExp(`name: ${variable},.*status\\.podIP`).test(text),
    hasBudget: budget.includes("maxUnavailable: 1\n") && budget.includes(`matchLabels: ${labels}`),
  };
}

/** Adds to the carts before and during an `event`. Counts the calls that fail and the carts that lose items. */
async function shopDuring(settings: Settings, event: (set: StatefulSet) => Promise<void>) {
  const set = new StatefulSet(settings);
  await set.apply();
  const confirmed = Array.from({ length: USERS }, () => 0);
  const cartOf = (n: number) => ask(set.ready[n % set.ready.length]!.at(Carts, `user-${n % USERS}`));
  let failed = 0;
  const add = (n: number) => Promise.try(() => cartOf(n).add()).then(() => confirmed[n % USERS]!++, () => failed++);
  await set.run(Promise.all(confirmed.map((_, n) => add(n))).then(() => set.sleep(30_000)));
  let isOver = false;
  async function keepAdding(): Promise<void> {
    for (let n = 0; !isOver; n++) {
      add(n);
      await set.sleep(500);
    }
  }
  await set.run(Promise.all([keepAdding(), event(set).then(() => set.sleep(30_000)).then(() => isOver = true)]));
  await set.run(set.sleep(5_000));
  const counts = await set.run(Promise.all(confirmed.map((_, n) => cartOf(n).count())));
  for (const name of set.sim.running) set.sim.crash(name);
  return { failed, lost: counts.filter((count, n) => count < confirmed[n]!).length, exits: set.exits };
}

Deno.test("an update of the StatefulSet fails no call and loses no state, although DNS lags behind", async () => {
  for (const seed of [1, 2]) {
    const outcome = await shopDuring({ ...await manifestOf("deploy_a_cluster"), seed, host }, (set) => set.update());
    assertEquals(outcome, { failed: 0, lost: 0, exits: [] }, `seed ${seed}`);
  }
});

Deno.test("the drain of a machine that has two pods of a quorum loses no state", async () => {
  const settings = { ...await manifestOf("deploy_a_cluster"), seed: 1, quorum: 2, host };
  assertEquals(await shopDuring(settings, (set) => set.drain(["shop-1", "shop-2"])), { failed: 0, lost: 0, exits: [] });
});

Deno.test("the Deployment of replicas has a disruption budget that selects its pods", async () => {
  assertEquals((await manifestOf("deploy")).hasBudget, true);
});
