// A model whose answers break off in each way before one is whole.

import { simulateReadableStream } from "ai";
import { MockLanguageModelV4 } from "ai/test";

const text = (delta) => [{ type: "text-start", id: "1" }, { type: "text-delta", id: "1", delta }];
const finish = (unified) => [
  { type: "text-end", id: "1" },
  { type: "finish", finishReason: { unified }, usage: { inputTokens: {}, outputTokens: {} } },
];
export const ENDS = {
  error: [{ type: "error", error: new Error("Overloaded") }],
  cut: [],
  length: finish("length"),
  tool: [
    { type: "text-end", id: "1" },
    { type: "tool-call", toolCallId: "1", toolName: "look", input: "{}" },
    finish("tool-calls")[1],
  ],
};

const asked = new Set();

/** The prompt names how the first answer to it ends. With a number after it, it can be asked again. */
export const model = new MockLanguageModelV4({
  doStream({ prompt: [{ content: [{ text: prompt }] }] }) {
    const chunks = asked.has(prompt)
      ? [...text("The sky is blue"), ...finish("stop")]
      : [...text("The sky"), ...ENDS[prompt.split(" ")[0]]];
    asked.add(prompt);
    return Promise.resolve({ stream: simulateReadableStream({ chunks, chunkDelayInMs: 20 }) });
  },
});
