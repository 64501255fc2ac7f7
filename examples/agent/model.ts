/**
 * A mock that looks an order up, asks to refund it, and reports the result. Export a model of any provider instead.
 *
 * @module
 */

import { type LanguageModel, simulateReadableStream } from "ai";
import { MockLanguageModelV4 } from "ai/test";

/** The chunks of a text, and of a call of a tool after it. */
export function chunksOf(text: string, toolName?: string): object[] {
  const call = { type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input: '{"order":"17"}' };
  const finishReason = { unified: toolName ? "tool-calls" : "stop" };
  return [
    { type: "text-start", id: "1" },
    ...text.split(/(?<= )/).map((delta) => ({ type: "text-delta", id: "1", delta })),
    { type: "text-end", id: "1" },
    ...toolName ? [call] : [],
    { type: "finish", finishReason, usage: { inputTokens: {}, outputTokens: {} } },
  ];
}

export const model: LanguageModel = new MockLanguageModelV4({
  doStream({ prompt }) {
    const last = prompt.at(-1)!;
    const result = last.role === "tool" ? last.content.find((part) => part.type === "tool-result") : undefined;
    const chunks = result?.output.type !== "text"
      ? chunksOf("Let me look that up. ", "findOrder")
      : result.toolName === "findOrder"
      ? chunksOf(`${result.output.value} `, "refund")
      : chunksOf(`${result.output.value} I am sorry for the trouble. Is there anything else that I can do for you?`);
    return Promise.resolve({ stream: simulateReadableStream({ chunks: chunks as never[], chunkDelayInMs: 120 }) });
  },
});
