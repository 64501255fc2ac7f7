/**
 * Issues fencing tokens for a workflow's output stream, and deletes that stream.
 *
 * @module
 */

import type { TurnContext } from "../../durable/actor/turn/turn_context.ts";
import { shortId } from "../../durable/feed/short_id.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { WriteToken } from "../history/history.ts";
import { type HistoryView, isUnderWay } from "../history/lifecycle.ts";
import { type ExpireOutput, OUTPUTS } from "../output/actor.ts";
import type { JournalTurn } from "./turn.ts";

/** Issues a fencing token, unless the workflow has ended. The first also subscribes the output actor to the end. */
export function issueToken(turn: JournalTurn): WriteToken | undefined {
  const { ctx, self, history } = turn;
  if (!isUnderWay(history)) return undefined;
  const { id = `${Math.floor(ctx.now)}-${shortId()}`, number = 0 } = history.output ?? {};
  if (number === 0) {
    turn.persist({ type: "watched", watcher: { kind: OUTPUTS.name, key: entityIdOf(self.kind, self.key), note: id } });
  }
  const token = { id, number: number + 1 };
  turn.persist({ type: "tokenIssued", token });
  return token;
}

/** Deletes the output of a workflow of this kind, if it has one. */
export function deleteOutput(ctx: TurnContext, kind: string, { output }: HistoryView): void {
  if (output !== undefined) {
    ctx.tell<ExpireOutput>(OUTPUTS, entityIdOf(kind, ctx.key), { type: "expire", id: output.id });
  }
}
