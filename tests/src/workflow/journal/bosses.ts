// A durable actor that starts and cancels a job, in the order that its message names.

import { ask, Rejection } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  entity,
  workflow,
  type WorkflowWithCode,
} from "@cinema/cinema/durable";

export const Errands: WorkflowWithCode<void, string> = workflow("errand", async (_: void, { sleep }) => {
  await sleep(600_000);
  return "finished";
});

export class Boss extends DurableMethodActor<object> {
  /** `verbs` are separated by spaces, as in `"cancel start"`. */
  act({ key, verbs }: { key: string; verbs: string }, ctx: DurableContextOf<Boss>): void {
    for (const verb of verbs.split(" ")) {
      if (verb === "start") ctx.start(Errands, key, undefined);
      if (verb === "cancel") ctx.cancel(Errands, key, "not needed");
      if (verb === "delete") ctx.delete();
      if (verb === "reject") throw new Rejection("Never mind");
    }
  }
}
const Bosses = entity<Boss>("boss");

export function hostBosses(entities: Entities): void {
  entities.host(Bosses, () => new Boss({}));
}

/** Lets a boss act on the errand with this key, in one turn. */
export function act(entities: Entities, key: string, verbs: string, boss = "ada"): Promise<void> {
  return ask(entities.at(Bosses, boss)).act({ key, verbs });
}

/** For each key, the errand's result, the reason why it was undone, or else its status. */
export async function outcomesOf(entities: Entities, keys: readonly string[]): Promise<Record<string, string>> {
  const outcomes: Record<string, string> = {};
  for (const key of keys) {
    const errand = entities.at(Errands, key);
    const { kind, error } = await errand.status();
    outcomes[key] = kind === "done" ? await errand.result() : error ?? kind;
  }
  return outcomes;
}
