// An actor that has timers and a failing message, but never a state.

import { type DurableContextOf, DurableMethodActor, type Entities, type Entity, entity } from "@cinema/cinema/durable";
import type { MessagesOf } from "../../../src/actor/actor.ts";

class Alarm extends DurableMethodActor<object> {
  arm({ count }: { count: number }, ctx: DurableContextOf<Alarm>): void {
    for (let n = 0; n < count; n++) ctx.runLater(86_400_000 + n, { type: "check" }, { name: `sensor ${n}` });
  }
  check(): void {}
  ring(): void {
    throw new Error("The bell is broken");
  }
}
export const Alarms: Entity<MessagesOf<Alarm>> = entity<Alarm>("alarm");

class Switch extends DurableMethodActor<object> {
  press({ key }: { key: string }, ctx: DurableContextOf<Switch>): void {
    ctx.tell(Alarms, key, { type: "ring" });
  }
}
const Switches = entity<Switch>("switch");

/** Hosts the alarms. `ring` sends one a message that keeps failing. */
export function hostAlarms(entities: Entities): { ring(key: string): Promise<void> } {
  entities.host(Alarms, () => new Alarm({}));
  entities.host(Switches, () => new Switch({}));
  return { ring: (key) => entities.at(Switches, "main").send({ type: "press", key }) };
}
