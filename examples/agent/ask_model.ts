/**
 * One call of the model, whose text is streamed to the pages.
 *
 * @module
 */

import type { StepContext } from "@cinema/cinema/durable";
import { type ModelMessage, streamText } from "ai";
import { model } from "./model.ts";
import { type ToolCall, tools } from "./tools.ts";

type Said = { messages: ModelMessage[]; calls: ToolCall[]; isLast: boolean };

/** Throws unless the model has finished, so that the step is retried. */
export async function askModel(messages: ModelMessage[], { output, signal }: StepContext): Promise<Said> {
  const writer = output.getWriter();
  const ended = new AbortController();
  const abortSignal = AbortSignal.any([signal, ended.signal]);
  try {
    // The step does the retries, and reports the errors.
    const answer = streamText({ model, messages, tools, abortSignal, maxRetries: 0, onError: () => {} });
    for await (const part of answer.stream) {
      if (part.type === "error") throw part.error;
      if (part.type === "text-delta") await writer.write(part.text);
    }
    const reason = await answer.finishReason;
    if (reason !== "stop" && reason !== "tool-calls") throw new Error(`The answer is incomplete: "${reason}"`);
    return {
      messages: await answer.responseMessages, // with an error for each invalid call, for the model to correct
      calls: structuredClone(await answer.staticToolCalls), // without their symbols, which cannot be stored
      isLast: (await answer.toolCalls).length === 0,
    };
  } finally {
    ended.abort(); // An attempt that throws does not abort its `signal`.
  }
}
