/**
 * What the model may do. The tools have no `execute`, because the `ai` package would run it inside the model's step.
 *
 * @module
 */

import type { StepContext } from "@cinema/cinema/durable";
import { type ModelMessage, type StaticToolCall, tool } from "ai";
import { z } from "zod";

/** The model's input is untrusted, and the user must be able to read what they approve. */
const inputSchema = z.object({ order: z.string().min(1).max(100) });

export const tools = {
  findOrder: tool({ description: "Looks an order up", inputSchema }),
  refund: tool({ description: "Pays an order back", inputSchema }),
};

export type ToolCall = StaticToolCall<typeof tools>;

export function needsApproval({ toolName }: ToolCall): boolean {
  return toolName === "refund";
}

/** A tool that fails or is killed runs again with the same `idempotencyKey`. Pass both fields on to your provider. */
type Attempt = Pick<StepContext, "idempotencyKey" | "signal">;

/** A mock of the service behind the tools. */
export const shop = {
  findOrder: (order: string, _: Attempt): Promise<string> => Promise.resolve(`Order ${order} was lost in the mail.`),
  refund: (order: string, _: Attempt): Promise<string> => Promise.resolve(`Order ${order} is refunded.`),
};

export async function runTool({ toolName, input }: ToolCall, step: StepContext): Promise<string> {
  console.log(`Running ${toolName} with the key ${step.idempotencyKey}`);
  if (step.attempt > 1) await step.output.getWriter().write(`(Trying ${toolName} again.) `);
  return await shop[toolName](input.order, step);
}

/** The message that tells the model the result of a call. */
export function resultOf({ toolCallId, toolName }: ToolCall, value: string): ModelMessage {
  return { role: "tool", content: [{ type: "tool-result", toolCallId, toolName, output: { type: "text", value } }] };
}
