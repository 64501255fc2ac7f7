// The releases of a kind whose defaults are more than JSON. It stays as it is, because `stored.jsonl` came from it. It
// also loads in versions of Cinema that lack `registerClass`.

import * as cinema from "../../../../mod.ts";
import { DurableActor, Entities, type Entity, entity, type Store } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

export class Price {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}
cinema.registerClass?.("Price", Price, { encode: ({ cents }) => cents, decode: (cents) => new Price(cents) });

export interface Use extends cinema.Message<Record<string, unknown>> {
  readonly type: "use";
}
export const Plans: Entity<Use> = entity<Use>("plan");

export class Plan extends DurableActor<Use, { uses: number }> {
  use(): Record<string, unknown> {
    this.state.uses++;
    return this.state;
  }
}

/** The fields that the second release has added. */
export const ADDED: Readonly<Record<string, unknown>> = {
  since: new Date(5),
  quota: { bytes: 2n ** 70n, seats: Infinity, name: "free" },
  perks: new Map([["trial", new Set([1])]]),
  dates: [new Date(6)],
  price: new Price(900),
  $Date: "only looks like a tag",
};

/** Deploys a release with these fields besides `uses`. Returns the states after a message, and all reports. */
export async function deploy(
  store: Store,
  fields: object,
  keys: readonly string[],
): Promise<{ states: unknown[]; reports: string[] }> {
  const [clock, reports] = [new ManualClock(), [] as string[]];
  await using system = new cinema.ActorSystem({ clock, onUnobservedFailure: ({ error }) => reports.push(`${error}`) });
  await using entities = await Entities.open(system, { store });
  entities.host(Plans, () => new Plan({ uses: 0, ...fields }));
  const states: unknown[] = [];
  for (const key of keys) states.push(await entities.at(Plans, key).send({ type: "use" }).catch(({ name }) => name));
  await clock.settle();
  return { states, reports };
}
