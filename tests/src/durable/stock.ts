// A stock of tea, and a process whose log a test can read. In virtual time.

import { ActorSystem, type MethodMessages, type Methods } from "../../../mod.ts";
import {
  ask,
  DurableMethodActor,
  Entities,
  type Entity,
  entity,
  MemoryStore,
  Rejection,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { recordLog } from "../../support/recorded_log.ts";

/** Runs a process on `store`. Returns its log as lines of level, code and message. */
export async function logOf(
  act: (entities: Entities, clock: ManualClock) => unknown,
  store: MemoryStore = new MemoryStore({ forgets: false }),
): Promise<string> {
  using log = recordLog();
  const clock = new ManualClock();
  {
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    await act(entities, clock);
    await clock.advance(1_000);
  }
  await clock.settle();
  return log.records.map(({ level, code, message }) => `${level} ${code}: ${message}`).join("\n");
}

/** What the handler `run` does. */
export const script = { inHandler: (_state: { left: number }): unknown => undefined };

export class Stock extends DurableMethodActor<{ left: number }> {
  take(): number {
    return --this.state.left;
  }
  left(): number {
    return this.state.left;
  }
  refuse(): void {
    this.state.left = 0;
    throw new Rejection("No");
  }
  replace(): void {
    this.state.left = 0;
    // @ts-expect-error: The compiler refuses it too.
    this.state = { left: 0 };
  }
  run(): unknown {
    return script.inHandler(this.state);
  }
}
export const Stocks: Entity<MethodMessages<Stock>> = entity<Stock>("stock");

export function hostTea(entities: Entities): Methods<MethodMessages<Stock>> {
  entities.host(Stocks, () => new Stock({ left: 10 }));
  return ask(entities.at(Stocks, "tea"));
}
