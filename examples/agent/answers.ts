/**
 * The agent's loop. Each call of the model and of a tool is a step, so a crash repeats none that has finished.
 *
 * @module
 */

import { type Message, Rejection } from "@cinema/cinema";
import { type StrictContext, workflow } from "@cinema/cinema/durable";
import type { ModelMessage } from "ai";
import { askModel } from "./ask_model.ts";
import { needsApproval, resultOf, runTool, type ToolCall } from "./tools.ts";

/** A call that waits for the user. The page finds it in the workflow's status. */
export type Question = { readonly id: string; readonly call: ToolCall };

type Decide = Message & { type: "decide"; id: string; isApproved: boolean };
type Context = StrictContext<ModelMessage[], Decide>;

/** Takes the chat so far, and returns the messages that its answer adds. */
export const Answers = workflow("answer", async (chat: ModelMessage[], ctx: Context) => {
  const added: ModelMessage[] = [];
  for (let round = 1; round <= 10; round++) {
    const { messages, calls, isLast } = await ctx.step(`model ${round}`, (step) => {
      return askModel([...chat, ...added], step);
    }, { tries: 3, abortOnCancel: true });
    added.push(...messages);
    if (isLast) return added;
    for (const [index, call] of calls.entries()) {
      const id = `${call.toolName} ${round}.${index}`;
      const mayRun = !needsApproval(call) || await isApproved({ id, call }, ctx);
      const text = mayRun ? await ctx.step(id, (step) => runTool(call, step)) : "The user has not approved this.";
      added.push(resultOf(call, text));
    }
  }
  throw new Rejection("The model has not answered in 10 rounds");
});

/** Waits up to a day. A second click for an earlier question must not approve this one. */
async function isApproved(question: Question, { receive, show }: Context): Promise<boolean> {
  show(question);
  for (const end = Date.now() + 86_400_000;;) {
    const decision = await receive("decide", { timeout: end - Date.now() });
    if (decision !== undefined && decision.id !== question.id) continue;
    show(null);
    return decision?.isApproved ?? false;
  }
}
