// The recipe for the `ai` package never passes half an answer off as whole, while `textStream` does.

import { deepStrictEqual } from "node:assert";
import { connect, httpTransport } from "@cinema/cinema/client";
import { Entities } from "@cinema/cinema/durable";
import { gateway } from "@cinema/cinema/web";
import { streamText } from "ai";
import { z } from "zod";
import { answerStore } from "./answer_store.ts";
import { Answers } from "./answers.ts";
import { Answers as ToolAnswers } from "./tool_answers.ts";
import { ENDS, model } from "./model.js";

const { textStream } = streamText({ model, prompt: "error 1", onError: () => {} });
deepStrictEqual(await Array.fromAsync(textStream), ["The sky"]);

const entities = await Entities.open();
const events = entities.events;
entities.host(Answers);
const api = gateway(entities, {
  origins: [],
  authenticate: () => ({ id: "ada" }),
  kinds: ({ expose, accept }) => ({
    answer: expose(Answers, { allow: () => true, start: accept(z.string()), output: true, cancel: true }),
  }),
});
globalThis.fetch = (url, init) => api.fetch(new Request(url, init));
const client = connect("http://localhost/api", "", { transport: httpTransport });

/** What the answer's store shows once its state is as wanted. */
async function watch(answer, isWanted) {
  const { promise, resolve } = Promise.withResolvers();
  const unsubscribe = answerStore(answer).subscribe((state) => isWanted(state) && resolve(state.value));
  const { text, isWhole } = await promise.finally(unsubscribe);
  return { text, isWhole };
}
const hasEnded = ({ status }) => status === "ended" || status === "failed";

await Promise.all(
  Object.keys(ENDS).map(async (end) => {
    const answer = client.at("answer", end);
    await answer.start(end);
    deepStrictEqual(await watch(answer, hasEnded), { text: "The sky is blue", isWhole: true });
    deepStrictEqual(await entities.at(Answers, end).result(), "The sky is blue");
  }),
);

// Once the output has expired, only its end is left.
const expired = { output: () => ReadableStream.from([{ type: "ended", result: "The sky is blue" }]) };
deepStrictEqual(await watch(expired, hasEnded), { text: "The sky is blue", isWhole: true });

// A step keeps its text while a later one writes, and is retried.
const attempt = (step, text) => [{ type: "begun", step }, { type: "wrote", step, chunks: [text] }];
const items = [...attempt("intro", "Well, "), ...attempt("ask", "red"), ...attempt("ask", "blue")];
const twoSteps = { output: () => ReadableStream.from(items) };
deepStrictEqual(await watch(twoSteps, hasEnded), { text: "Well, blue", isWhole: false });

// The text before a tool call is part of the result.
entities.host(ToolAnswers);
await entities.at(ToolAnswers, "1").start("tool 3");
deepStrictEqual(await entities.at(ToolAnswers, "1").result(), "The skyThe sky is blue");

const stopped = client.at("answer", "stopped");
await stopped.start("cut 2");
await stopped.cancel();
deepStrictEqual((await watch(stopped, hasEnded)).isWhole, false);

client.close();
await Promise.all([api.close(), events.cancel()]);
await entities.close();
console.log("whole");
