import type { Fleet } from "../world/fleet.ts";
import type { EndsHistory, LAWS } from "./laws.ts";

/** Something that a process orders from a depot, and that judges itself: a job or a transfer. */
export abstract class Order<Plan> {
  readonly plan: Plan;
  protected readonly name: string;
  protected readonly fleet: Fleet;
  protected readonly history: EndsHistory;

  constructor(name: string, plan: Plan, fleet: Fleet) {
    this.name = name;
    this.plan = plan;
    this.fleet = fleet;
    this.history = fleet.history;
  }

  note(text: string): void {
    this.history.note(this.name, text);
  }

  protected violate(law: keyof typeof LAWS, text: string): void {
    this.history.violate(law, `${this.name} ${text}: ${JSON.stringify(this.plan)}`, this.name);
  }
}
