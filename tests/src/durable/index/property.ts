// Compares random queries with a scan of all actors, while those change and their processes come and go.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type Clock } from "../../../../mod.ts";
import { Entities, type IndexValue, type Migration, type Store } from "../../../../src/durable/mod.ts";
import { valueAt } from "../../../../src/keyed/value/paths.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import type { Seeded } from "../../../support/seeded.ts";
import { Network } from "../../sharding/network.ts";
import { type CartOptions, Carts, hostCarts, INDEXES } from "./carts.ts";

/** The test environment. With `isShared`, two nodes share the store. */
export interface World {
  readonly store: Store;
  readonly clock: Clock;
  readonly isShared: boolean;
}

const VALUES: Readonly<Record<string, readonly IndexValue[]>> = {
  "customer": [null, "", "ada", "adam", "ada\0", "ada\x01", "é", "😀", "\uffff", "\ud800"],
  "at": [null, new Date(-1), new Date(0), new Date(2e12)],
  "cents": [-Infinity, -1.5, 0, 1, 2, 10, Infinity],
  "paid.isDone": [false, true],
};

const DECLARATIONS: readonly NonNullable<CartOptions["indexes"]>[] = [
  INDEXES,
  INDEXES,
  { byCents: INDEXES.byCents },
  { ...INDEXES, byCustomer: ["at", "customer"] },
  {},
];

/** Runs the property test for one seed. */
export async function playIndexes({ store, clock, isShared }: World, random: Seeded): Promise<void> {
  const network = new Network(clock, random);
  let options: CartOptions = {};
  let started = 0;
  const start = async () => {
    const id = `node-${started++}`;
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    let isDead = false;
    const mortal = interceptedStore(store, {
      commit: (commit) => isDead ? Promise.resolve({ kind: "fenced" }) : commit(),
      // `trouble` is synchronous, so nobody would observe its rejection.
      call: (call, method) =>
        isDead && method !== "trouble" ? Promise.reject(new Error("The process was killed")) : call(),
    });
    const entities = await Entities.open(system, { store: mortal, node: isShared ? network.node(id) : undefined });
    hostCarts(entities, options);
    const end = async (isKilled: boolean): Promise<void> => {
      isDead = isKilled;
      if (isKilled && isShared) network.kill(id);
      await entities.close();
      await system.shutdown();
    };
    return { entities, end };
  };
  const nodes = isShared ? [await start(), await start()] : [await start()];
  const replace = async (): Promise<void> => {
    await nodes.shift()!.end(random.below(2) === 0);
    nodes.push(await start());
  };
  const changes = () => Promise.allSettled(Array.from({ length: 40 }, () => change(nodes.at(-1)!.entities, random)));
  try {
    for (let round = 0; round < 8; round++) {
      const interrupted = changes();
      await new Promise<void>((resolve) => clock.schedule(random.below(20), resolve));
      if (round === 0 || random.below(2) === 0) {
        const migration: Migration = { state: (old) => ({ ...old, cents: old["cents"] + 1 }) };
        const migrations = [...options.migrations ?? [], ...random.below(3) === 0 ? [migration] : []];
        options = { indexes: random.pick(DECLARATIONS), migrations, idleTimeout: random.pick([5, 60_000]) };
        if (isShared) await replace();
      }
      await replace();
      await interrupted;
      // These changes run concurrently with the index build.
      await changes();
      await compare(random.pick(nodes).entities, options, random);
    }
  } finally {
    for (const { end } of nodes) await end(false);
  }
}

async function change(entities: Entities, random: Seeded): Promise<void> {
  const cart = ask(entities.at(Carts, `${random.pick(["e", "w"])}${random.below(40)}`));
  for (let left = 1 + random.below(3); left > 0; left--) {
    const field = random.pick(Object.keys(VALUES));
    const value = random.pick(VALUES[field]!);
    const to = field === "paid.isDone" ? { paid: { isDone: value } } : { [field]: value };
    const fails = random.pick(["rejection", "error"] as const);
    const rare = [() => cart.drop(), () => cart.set({ to, fails }), () => cart.setSlowly({ to })];
    await (rare[random.below(7)]?.() ?? cart.set({ to }));
  }
}

async function compare(entities: Entities, { indexes = {} }: CartOptions, random: Seeded): Promise<void> {
  const queries = Object.entries(indexes).flatMap((index) => [index, index, index]);
  const found = await Promise.all(queries.map(async ([index, fields], n) => {
    const draw = () => fields.map((field) => random.pick(VALUES[field]!));
    const prefix = draw().slice(0, random.below(2));
    const bound = () => [...prefix, ...draw().slice(prefix.length, 1 + random.below(2))];
    const [after, before] = [random.pick([bound(), undefined]), random.pick([bound(), undefined])];
    const range = { index, reverse: random.below(2) === 0, ...n % 3 > 0 && { prefix, after, before } };
    const rows: IndexValue[][] = [];
    for (let rest = {};;) {
      const page = await Array.fromAsync(entities.list(Carts, { ...range, ...rest, limit: 1 + random.below(40) }));
      if (page.length === 0) return { fields, range, rows, count: await entities.count(Carts, range) };
      rows.push(...page.map(({ key, fields }) => [...Object.values(fields), key]));
      rest = { [range.reverse ? "before" : "after"]: page.at(-1)!.cursor };
    }
  }));
  // The scan comes last, because loading an actor would correct its entries.
  const keys = await Array.fromAsync(entities.keys(Carts));
  const states = await Promise.all(keys.map((key) => ask(entities.at(Carts, key)).read()));
  for (const { fields, range, range: { prefix = [], after, before, reverse }, rows, count } of found) {
    const expected = states
      .map((state, at) => [...fields.map((field) => valueAt(state, field.split(".")) as IndexValue), keys[at]!])
      .filter((row) => order(row.slice(0, prefix.length), prefix) === 0)
      .filter((row) => (!after || order(row, after) > 0) && (!before || order(row, before) < 0))
      .filter((row) => !before || !isBelowByNull(row, before, after))
      .sort((a, b) => reverse ? order(b, a) : order(a, b));
    assertEquals([rows, count], [expected, expected.length], JSON.stringify(range));
  }
}

/** Whether a row is below `before` only because `null` sorts first, and `after` does not name that `null`. */
function isBelowByNull(row: IndexValue[], before: IndexValue[], after: IndexValue[] = []): boolean {
  const length = 1 + before.findIndex((value, at) => order([row[at]!], [value]) !== 0);
  return row[length - 1] === null && order(row.slice(0, length), after.slice(0, length)) !== 0;
}

function order([a, ...restA]: readonly IndexValue[], [b, ...restB]: readonly IndexValue[]): number {
  if (a === undefined || b === undefined) return +(a !== undefined) - +(b !== undefined);
  const first = a === null || b === null ? +(a !== null) - +(b !== null) : +(a > b) - +(a < b);
  return first || order(restA, restB);
}
