// A store, and releases of one kind that use it in turn.

// deno-lint-ignore-file no-explicit-any
import { ActorSystem } from "../../../../../mod.ts";
import {
  Collection,
  DurableActor,
  Entities,
  entity,
  type Migration,
  type Store,
} from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";

export interface Release {
  readonly state?: object;
  /** The initial rows, by the name of their collection. */
  readonly rows?: Readonly<Record<string, unknown>>;
  readonly migrations?: Migration[];
}

/** A handler. The actor has each collection as a field. */
export type Act = (actor: any, ctx: any) => unknown;

const Things = entity<any>("thing" as never);

/** Starts a release, and lets one actor act. Returns the reply, or the error as a string. */
export async function deploy(
  store: Store,
  { state = {}, rows = {}, migrations = [] }: Release,
  act?: Act,
): Promise<any> {
  class Thing extends DurableActor<any, any> {
    constructor() {
      super(state);
      for (const [name, row] of Object.entries(rows)) {
        Object.assign(this, { [name]: new Collection(this as any, name, row as any) });
      }
    }
    act(_: unknown, ctx: unknown): unknown {
      return act?.(this, ctx);
    }
  }
  const clock = new ManualClock(1_000);
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Things, () => new Thing() as any, { migrations });
  return await (entities.at(Things, act === undefined ? "other" : "a") as any).send({ type: "act" }).catch(String);
}
