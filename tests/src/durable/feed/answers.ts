// A workflow that writes output, and a reader that shows it as a page would.

import { type Entities, type OutputItem, type Workflow, workflow } from "../../../../src/durable/mod.ts";

export const Answers: Workflow<string, string> = workflow<string, string>("answer");

/** Reads the output of an `Answers` workflow in the background. */
export class Page {
  readonly items: OutputItem<string>[] = [];
  /** Resolves with the error of the stream, if any. */
  readonly ended: Promise<unknown>;
  readonly #reader: ReadableStreamDefaultReader<OutputItem<string>>;

  /** With `before`, resumes from the last cursor of that earlier reader. */
  constructor(entities: Entities, key: string, before?: { readonly items: readonly OutputItem<string>[] }) {
    this.items.push(...before?.items ?? []);
    this.#reader = entities.at(Answers, key).output({ after: this.items.at(-1)?.cursor }).getReader();
    this.ended = this.#read().catch((error) => error);
  }

  /** The text of each step. */
  get texts(): Record<string, string> {
    let texts = new Map<string, string>();
    for (const item of this.items) {
      if (item.type === "reset") texts = new Map();
      if (item.type === "begun") texts.set(item.step, "");
      if (item.type === "wrote") texts.set(item.step, texts.get(item.step) + item.chunks.join(""));
    }
    return Object.fromEntries(texts);
  }

  get types(): string[] {
    return this.items.map(({ type }) => type);
  }

  /** The result or the rejection. */
  get end(): unknown {
    const last = this.items.at(-1);
    return last?.type === "ended" ? last.rejection ?? last.result : undefined;
  }

  close(): Promise<void> {
    return this.#reader.cancel();
  }

  async #read(): Promise<void> {
    for (let item; (item = (await this.#reader.read()).value) !== undefined;) this.items.push(item);
  }
}
