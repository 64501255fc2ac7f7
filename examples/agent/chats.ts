/**
 * One durable actor for each chat. A workflow writes each answer, so the chat stays responsive meanwhile.
 *
 * @module
 */

import { Rejection } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, type Ended, entity } from "@cinema/cinema/durable";
import type { ModelMessage } from "ai";
import { Answers, type Interruption } from "./answers.ts";

/** `answer` is the key of the running workflow, and `problem` says why the last one gave no answer. */
type Progress = { answer: string | null; problem: string };

export class Chat extends DurableMethodActor<Progress & { messages: ModelMessage[] }> {
  say({ text }: { text: string }, ctx: DurableContextOf<Chat>): void {
    if (this.state.answer !== null) throw new Rejection("Wait for the answer, or stop it");
    if (this.state.messages.length >= 200) throw new Rejection("This chat is full: clear it");
    this.state.messages.push({ role: "user", content: text });
    this.state.answer = ctx.start(Answers, { input: this.state.messages, reply: "answered" });
    this.state.problem = "";
  }

  /** This comes at once, while `answered` waits for a tool that is still running. */
  interrupted({ key, added, problem }: Interruption): void {
    if (key !== this.state.answer) return;
    this.state.answer = null;
    this.state.messages.push(...added);
    this.state.problem = problem;
  }

  answered({ key, outcome }: Ended<ModelMessage[]>): void {
    if (key !== this.state.answer) return;
    this.state.answer = null;
    if (outcome.ok) this.state.messages.push(...outcome.value);
    else this.state.problem = outcome.error.message;
  }

  clear(_: object, ctx: DurableContextOf<Chat>): void {
    if (this.state.answer !== null) throw new Rejection("Stop the answer first");
    ctx.delete();
  }

  view(): Progress & { lines: string[] } {
    const { messages, answer, problem } = this.state;
    return {
      answer,
      problem,
      lines: messages.flatMap((message) => textsOf(message).map((text) => `${message.role}: ${text}`)),
    };
  }
}

export const Chats = entity<Chat>("chat");

function textsOf({ content }: ModelMessage): string[] {
  if (typeof content === "string") return [content];
  return content.flatMap((part) => {
    if (part.type === "tool-result" && part.output.type === "text") return [part.output.value];
    return part.type === "text" ? [part.text] : [];
  });
}
