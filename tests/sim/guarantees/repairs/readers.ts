/**
 * The readers of a workflow's output, and the laws about what they get.
 * @module
 */

import type { OutputItem } from "@cinema/cinema/durable";
import type { History } from "../runner/history.ts";
import type { Run } from "../world/run.ts";
import type { Desk } from "./desk.ts";
import type { Law } from "./laws.ts";
import type { Move, Program } from "./plan.ts";
import { KINDS, type Result } from "./shop.ts";

const RUN_ID = /\S+@[0-9a-f]{8}/;

/** One reader, which may move to another replica with its cursor, as a browser does. */
export class Reader {
  /** The run whose items it must get, once that is known. A reset frees it. */
  #run: string | undefined;
  #hasReset = false;
  /** What each step has written in its latest attempt. */
  readonly #chunks: Map<string, unknown[]> = new Map();
  #replica: Run | undefined;
  #end: "ended" | "deleted" | "closed" | "failed" | undefined;
  readonly #desk: Desk;
  readonly #program: Program;
  readonly #key: string;
  readonly #name: string;

  constructor(desk: Desk, program: Program, key: string, { id }: Move) {
    this.#desk = desk;
    this.#program = program;
    this.#key = key;
    this.#name = `the reader before ${id}`;
  }

  /** Says which run the reader has certainly found. */
  expect(run: string): void {
    if (!this.#hasReset) this.#see(run);
  }

  async read({ from, resumes }: NonNullable<Move["reader"]>): Promise<void> {
    const cursor = await this.#readOn(from, undefined, resumes);
    if (cursor !== undefined) await this.#readOn(from + 1, cursor, false);
  }

  /** `mayBeDeleted` says whether an operator has tried to delete the key. */
  judge(history: History<Law>, mayBeDeleted: boolean): void {
    if (this.#replica?.state !== "up" && this.#end === undefined) return;
    history.cover("a reader ends");
    if (this.#end === "ended" || this.#end === "closed" || (this.#end === "deleted" && mayBeDeleted)) return;
    history.violate("a reader ends", `${this.#name} is ${this.#end ?? "still waiting"}`, this.#program.order);
  }

  /** With `stopsEarly`, it returns the first cursor that it gets. */
  async #readOn(from: number, after: string | undefined, stopsEarly: boolean): Promise<string | undefined> {
    const replica = this.#replica = await this.#desk.enter(from);
    this.#note(`opens on ${replica.name}`);
    try {
      for await (const item of replica.entities!.at(KINDS[this.#program.kind], this.#key).output({ after })) {
        this.#note(`gets ${JSON.stringify({ ...item, cursor: undefined })}`);
        this.#take(item);
        if (stopsEarly && item.type !== "ended" && item.cursor !== undefined) return item.cursor;
      }
    } catch (error) {
      this.#note(`fails with ${error}`);
      if (replica.state !== "up") this.#end = "closed";
      else this.#end = `${error}`.includes("it was deleted") ? "deleted" : "failed";
    }
    return undefined;
  }

  #take(item: OutputItem<Result>): void {
    switch (item.type) {
      case "reset":
        this.#run = undefined;
        this.#hasReset = true;
        return this.#chunks.clear();
      case "begun":
        return void this.#chunks.set(item.step, []);
      case "wrote":
        this.#chunks.get(item.step)?.push(...item.chunks);
        return item.chunks.forEach((chunk) => this.#see(RUN_ID.exec(`${chunk}`)![0]));
      case "ended": {
        this.#end = "ended";
        const run = item.result?.run ?? RUN_ID.exec(item.rejection!.message)?.[0];
        if (run !== undefined) this.#see(run);
        if (item.result !== undefined && !this.#hasReset) this.#checkWhole(item.result);
      }
    }
  }

  #see(run: string): void {
    const { history } = this.#desk;
    if (this.#run !== undefined) history.cover("a reader stays with its run");
    this.#run ??= run;
    if (run === this.#run) return;
    history.violate("a reader stays with its run", `${this.#name} mixes ${this.#run} and ${run}`, this.#program.order);
  }

  #checkWhole({ chunks }: Result): void {
    const { history } = this.#desk;
    for (const chunk of chunks) {
      const got = this.#chunks.get(chunk.split(" ")[1]!) ?? [];
      history.cover("a reader misses nothing");
      if (got.join() === chunk) continue;
      history.violate("a reader misses nothing", `${this.#name} has [${got}] for ${chunk}`, this.#program.order);
    }
  }

  #note(text: string): void {
    this.#desk.history.note(this.#program.order, `${this.#name} ${text}`);
  }
}
