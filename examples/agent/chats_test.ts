import { ask } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { Answers, type Question } from "./answers.ts";
import { Chat, Chats } from "./chats.ts";
import { shop } from "./tools.ts";

async function until(holds: () => Promise<unknown>): Promise<void> {
  for (const signal = AbortSignal.timeout(30_000); !await holds();) await delay(20, undefined, { signal });
}

/** A chat whose user has just approved a refund. */
async function approveRefund(entities: Entities) {
  entities.host(Chats, () => new Chat({ messages: [], answer: null, problem: "" }));
  entities.host(Answers);
  const chat = ask(entities.at(Chats, "ada"));
  await chat.say({ text: "Where is order 17?" });
  const answer = entities.at(Answers, (await chat.view()).answer!);
  const question = async () => (await answer.status()).shown as Question;
  await until(question);
  await answer.send({ type: "decide", id: (await question()).id, isApproved: true });
  const ended = () => until(async () => (await chat.view()).answer === null).then(() => chat.view());
  return { chat, answer, ended };
}

Deno.test("a completed refund stays in the chat when the agent's answer is cancelled", async () => {
  shop.refund = () => Promise.resolve("Paid.");
  await using entities = await Entities.open();
  const { answer, ended } = await approveRefund(entities);
  for await (const item of answer.output()) if (item.type === "wrote" && item.step === "model 3") break;
  await answer.cancel();
  assert.equal((await ended()).lines.at(-1), "tool: Paid.");
});

Deno.test("cancelling an answer does not wait for its tool, whose late result does not affect the next answer", async () => {
  const begun = Promise.withResolvers<AbortSignal>();
  const paid = Promise.withResolvers<string>();
  shop.refund = (_, { signal }) => (begun.resolve(signal), paid.promise);
  await using entities = await Entities.open();
  const { chat, answer, ended } = await approveRefund(entities);
  const signal = await begun.promise;
  await answer.cancel();
  assert.match((await ended()).lines.at(-1)!, /may have had its effect/);
  assert(signal.aborted);
  await chat.say({ text: "And now?" });
  const next = (await chat.view()).answer!;
  paid.resolve("Paid.");
  await assert.rejects(answer.result());
  await until(async () => (await entities.at(Answers, next).status()).shown);
  assert.equal((await chat.view()).answer, next);
});

Deno.test("a failing tool shows its retries, and ends the answer after three attempts", async () => {
  let attempts = 0;
  shop.refund = () => (attempts++, Promise.reject(new Error("The bank is closed")));
  await using entities = await Entities.open();
  const { answer, ended } = await approveRefund(entities);
  assert.match(JSON.stringify(await Array.fromAsync(answer.output())), /Trying refund again/);
  assert.match((await ended()).problem, /refund/);
  assert.equal(attempts, 3);
});
