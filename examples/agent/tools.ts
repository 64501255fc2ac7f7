/**
 * What the model may do. The tools have no `execute`, because the `ai` package would run it inside the model's step.
 *
 * @module
 */

import type { StepContext } from "@cinema/cinema/durable";
import { type ModelMessage, type StaticToolCall, tool } from "ai";
import { z } from "zod";

export const tools = {
  findOrder: tool({ description: "Looks an order up", inputSchema: z.object({ order: z.string() }) }),
  refund: tool({ description: "Pays an order back", inputSchema: z.object({ order: z.string() }) }),
};

export type ToolCall = StaticToolCall<typeof tools>;

export function needsApproval({ toolName }: ToolCall): boolean {
  return toolName === "refund";
}

/** A tool that is killed while it runs is run again, with the same `idempotencyKey`: pass that on to your provider. */
export function runTool({ toolName, input }: ToolCall, { idempotencyKey }: StepContext): string {
  console.log(`Running ${toolName} with the key ${idempotencyKey}`);
  switch (toolName) {
    case "findOrder":
      return `Order ${input.order} was lost in the mail.`;
    case "refund":
      return `Order ${input.order} is refunded.`;
  }
}

/** The message that tells the model the result of a call. */
export function resultOf({ toolCallId, toolName }: ToolCall, value: string): ModelMessage {
  return { role: "tool", content: [{ type: "tool-result", toolCallId, toolName, output: { type: "text", value } }] };
}
