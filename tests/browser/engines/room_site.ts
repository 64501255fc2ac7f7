/**
 * A gateway with chat rooms and pages, in a process that a check can kill.
 * @module
 */

import { connect, httpTransport } from "@cinema/cinema/client";
import { freePort } from "../../../.tools/postgres/server.ts";
import { Program } from "../../support/program.ts";
import { SUITE_CONFIG } from "../bundle.ts";
import type { Api } from "./room_server.ts";
import type { Scripts } from "./site.ts";

/** A running `room_server.ts`, which keeps its port and its store through a restart. */
export class RoomSite implements AsyncDisposable {
  readonly origin: string;
  /** The client of another visitor, `bob`, which runs in this process. */
  readonly bob: ReturnType<typeof connect<Api>>;
  readonly #folder: string;
  readonly #args: readonly string[];
  #program: Program | undefined;

  private constructor(folder: string, acceptsSockets: boolean) {
    const port = freePort();
    this.origin = `http://127.0.0.1:${port}`;
    this.bob = connect<Api>(`${this.origin}/api`, "bob", { transport: httpTransport });
    this.#args = [`${port}`, folder, `${acceptsSockets}`];
    this.#folder = folder;
  }

  static async open(scripts: Scripts, { acceptsSockets = true } = {}): Promise<RoomSite> {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(new RoomSite(await Deno.makeTempDir(), acceptsSockets));
    await Deno.writeTextFile(`${site.#folder}/scripts.json`, JSON.stringify(scripts));
    await site.start();
    stack.move();
    return site;
  }

  /** What the rooms have noted since the last start. */
  get notes(): string[] {
    return this.#program!.lines.slice(1);
  }

  async start(): Promise<void> {
    const path = `${import.meta.dirname}/room_server.ts`;
    this.#program = new Program("--quiet", SUITE_CONFIG, "--allow-all", path, ...this.#args);
    await this.#program.until("Ready");
  }

  async kill(): Promise<void> {
    await this.#program?.[Symbol.asyncDispose]();
    this.#program = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.bob.close();
    await this.kill();
    await Deno.remove(this.#folder, { recursive: true });
  }
}
