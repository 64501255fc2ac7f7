/**
 * The built-in actor that stores what the steps of one workflow write. It is separate from the journal, so that a
 * replay never loads the chunks.
 * @module
 */

import type { Message } from "../../actor/message.ts";
import { DurableActor } from "../../durable/actor/durable_actor.ts";
import { HostedKind } from "../../durable/actor/hosted_kind.ts";
import type { TurnContext } from "../../durable/actor/turn/turn_context.ts";
import { KEY_LENGTH_MAX } from "../../keyed/limits.ts";
import type { BuiltIn } from "../../durable/shard/built_ins.ts";
import { OUTPUT_KIND } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { StepResult } from "../history/commands.ts";
import type { WriteToken } from "../history/history.ts";
import type { WorkflowEnded } from "../history/watcher.ts";
import { OUTPUT_KEPT_MS } from "../limits.ts";

/** The built-in kind of output actors. Each is keyed by its workflow's `kind/key`. */
export const OUTPUTS: BuiltIn = {
  name: OUTPUT_KIND,
  host: () => new HostedKind(OUTPUTS.name, () => new Output() as never, { isBuiltIn: true }),
};

/** Appends an attempt's chunks, starting at index `from`. The write is idempotent. */
export interface WriteChunks extends Message<WriteResult> {
  readonly type: "write";
  readonly token: WriteToken;
  readonly step: string;
  readonly from: number;
  readonly chunks: readonly unknown[];
}

/**
 * The reply to a write. `"again"`: the writer must resend it, because an old output had to be deleted first.
 * `"superseded"`: a later attempt has begun, or the workflow has ended. `"lost"`: the store lacks earlier chunks.
 */
export type WriteResult = "stored" | "again" | "superseded" | "lost";

/** Asks for the id of the workflow whose output this is. */
export interface IdentifyOutput extends Message<string | null> {
  readonly type: "identify";
}

/** Deletes the output of the workflow with this id. */
export interface ExpireOutput extends Message {
  readonly type: "expire";
  readonly id: string;
}

/**
 * The state of a workflow's output, which is used to validate the next write. Its methods are its events; field and
 * method names are stored.
 */
export class OutputState {
  id: string | null = null;
  /** The latest attempt of each step that has written, by `keyOfStep`. */
  tries: Record<string, { number: number; chunks: number }> = {};
  hasEnded = false;

  begun({ id, step, number }: { id: string; step: string; number: number }): void {
    this.id = id;
    this.tries[keyOfStep(step)] = { number, chunks: 0 };
  }
  wrote({ step, chunks }: { id: string; step: string; chunks: readonly unknown[] }): void {
    this.tries[keyOfStep(step)]!.chunks += chunks.length;
  }
  ended({ id }: { id: string; outcome: StepResult }): void {
    this.id = id;
    this.tries = {};
    this.hasEnded = true;
  }
}

/** The durable actor that stores the chunks which the steps of one workflow write. */
class Output extends DurableActor<WriteChunks | IdentifyOutput | ExpireOutput | WorkflowEnded, OutputState> {
  constructor() {
    // The writer has checked that the chunks can be stored.
    super(new OutputState() as never);
  }

  write({ token: { id, number }, step, from, chunks }: WriteChunks, ctx: TurnContext): WriteResult {
    const { id: current, tries, hasEnded } = this.state;
    if (current !== null && current !== id) {
      if (Number.parseInt(id) < Number.parseInt(current)) return "superseded";
      // The key was deleted and started again, and this write has overtaken the expiry of the old output.
      ctx.delete();
      return "again";
    }
    const latest = tries[keyOfStep(step)];
    if (hasEnded || number < (latest?.number ?? 0)) return "superseded";
    const count = number === latest?.number ? latest.chunks : 0;
    if (from > count) return "lost";
    if (number !== latest?.number) this.persist({ type: "begun", id, step, number });
    if (from === count && chunks.length > 0) this.persist({ type: "wrote", id, step, chunks });
    return "stored";
  }

  workflowEnded({ note, outcome }: WorkflowEnded, ctx: TurnContext): void {
    const id = note!;
    if ((this.state.id ?? id) !== id || this.state.hasEnded) return;
    this.persist({ type: "ended", id, outcome });
    ctx.runLater(OUTPUT_KEPT_MS, { type: "expire", id } as ExpireOutput);
  }

  identify(): string | null {
    return this.state.id;
  }

  expire({ id }: ExpireOutput, ctx: TurnContext): void {
    if (this.state.id === id) ctx.delete();
  }
}

/**
 * Returns a workflow's `kind/key` for use as the key of its output actor.
 *
 * @throws {RangeError} If the key is too long.
 */
export function checkOutputKey(entityId: string): string {
  if (entityId.length <= KEY_LENGTH_MAX) return entityId;
  const rule = `its kind and key may have ${KEY_LENGTH_MAX - 1} characters together, but have ${entityId.length - 1}`;
  throw new RangeError(`Cannot use the output of a workflow: ${rule}`);
}

/** Identifies the expiry timer of a workflow's output, which has the longest index key of the output's rows. */
export function outputTimerOf(workflow: string): [entityId: string, name: ExpireOutput["type"]] {
  return [entityIdOf(OUTPUT_KIND, workflow), "expire"];
}

/** Prefixes a step's name for use as an object key, because the name may be `__proto__`. */
function keyOfStep(step: string): string {
  return `:${step}`;
}
