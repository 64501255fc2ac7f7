// The rate windows of groups, between the turns of a move.

import { assertEquals } from "@std/assert";
import { ActorSystem, type Message } from "../../../../mod.ts";
import type { AnyDurable } from "../../../../src/durable/actor/durable_actor.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { GroupRate, type GroupRateState } from "../../../../src/workflow/queue/group_rate.ts";
import { GroupRules } from "../../../../src/workflow/queue/group_rules.ts";
import { QUEUE_SWEEP_ROWS } from "../../../../src/workflow/queue/limits.ts";
import { test } from "../../../support/pure.ts";

const COUNT = QUEUE_SWEEP_ROWS + 20;

interface Step extends Message<boolean> {
  readonly type: "fill" | "lengthen" | "expire";
}

/** Each handler replies whether the rate allows another job of the group. */
class Windows extends DurableActor<Step, GroupRateState> {
  readonly #rules = new GroupRules(this as unknown as AnyDurable, () => this.state);
  readonly #rate = new GroupRate(this as unknown as AnyDurable, () => this.state, this.#rules);

  fill(): boolean {
    for (let serial = 1; serial <= COUNT; serial++) this.#rate.add("a", 0, serial);
    return this.#rate.allows("a");
  }
  lengthen(): boolean {
    this.#rules.set("a", { groupRate: { count: COUNT, per: 60_000 } });
    this.#rate.move("a");
    return this.#rate.allows("a");
  }
  expire(): boolean {
    this.#rate.expire(2_000);
    return this.#rate.allows("a");
  }
}

test("a full group has no room while its admissions move to a longer period, even if the old one ends", async () => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const Queues = entity<Step>("windows");
  entities.host(Queues, () => new Windows({ limits: { groupRate: { count: COUNT, per: 1_000 } } }));
  for (const type of ["fill", "lengthen", "expire", "expire"] as const) {
    assertEquals({ type, hasRoom: await entities.at(Queues, "q").send({ type }) }, { type, hasRoom: false });
  }
});
