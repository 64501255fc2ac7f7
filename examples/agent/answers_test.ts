import { Entities } from "@cinema/cinema/durable";
import { simulateReadableStream } from "ai";
import assert from "node:assert/strict";
import { Answers } from "./answers.ts";
import { chunksOf, model } from "./model.ts";

const half = chunksOf("Half").slice(0, -1);
const finish = chunksOf("").at(-1);
const longCall = { ...chunksOf("", "findOrder").at(-2), input: JSON.stringify({ order: "1".repeat(101) }) };
const FAULTS = {
  "an error": [[...half, { type: "error", error: new Error("Overloaded") }], 1],
  "a broken stream": [half, 1],
  "the token limit": [[...half, { ...finish, finishReason: { unified: "length" } }], 1],
  "a call of an unknown tool": [chunksOf("Half", "unknown"), 3],
} as const;

for (const [fault, [chunks, count]] of Object.entries(FAULTS)) {
  Deno.test(`after ${fault}, the model is asked again`, async () => {
    const replies = [chunks, chunksOf("Whole")];
    Object.assign(model, { doStream: () => ({ stream: simulateReadableStream({ chunks: [...replies.shift()!] }) }) });
    await using entities = await Entities.open();
    entities.host(Answers);
    await entities.at(Answers, "1").start([{ role: "user", content: "Why?" }]);
    const added = await entities.at(Answers, "1").result();
    assert.equal(added.length, count);
    assert.match(JSON.stringify(added.at(-1)), /Whole/);
  });
}

Deno.test("a request that is still streaming is aborted before the model is asked again", async () => {
  const signals: AbortSignal[] = [];
  const abortedAtRetry: boolean[] = [];
  const doStream = ({ abortSignal }: { abortSignal: AbortSignal }) => {
    abortedAtRetry.push(...signals.map(({ aborted }) => aborted));
    if (signals.push(abortSignal) > 1) return { stream: simulateReadableStream({ chunks: chunksOf("Whole") }) };
    return {
      stream: new ReadableStream({ start: (to) => FAULTS["an error"][0].forEach((chunk) => to.enqueue(chunk)) }),
    };
  };
  Object.assign(model, { doStream });
  await using entities = await Entities.open();
  entities.host(Answers);
  await entities.at(Answers, "1").start([{ role: "user", content: "Why?" }]);
  await entities.at(Answers, "1").result();
  assert.deepEqual(abortedAtRetry, [true]);
});

Deno.test("a tool does not run with an overlong input", async () => {
  const replies = [[longCall, finish], chunksOf("Sorry")];
  Object.assign(model, { doStream: () => ({ stream: simulateReadableStream({ chunks: replies.shift()! }) }) });
  await using entities = await Entities.open();
  entities.host(Answers);
  await entities.at(Answers, "1").start([{ role: "user", content: "Why?" }]);
  const added = JSON.stringify(await entities.at(Answers, "1").result());
  assert.match(added, /Invalid input/);
  assert.doesNotMatch(added, /lost in the mail/);
});
