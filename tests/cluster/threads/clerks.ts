/**
 * The tests' thread module. Each thread registers a `Clerk` actor under its own id, and in the group "clerks".
 * @module
 */

import { Actor, type Context, LateReply, type Message, SupervisorStrategy } from "../../../mod.ts";
import { type ThreadContext, type ThreadModule, threadModule, type Threads } from "../../../cluster/threads/mod.ts";
import { json, type Protocol, protocol } from "../../../remote/mod.ts";
import { borrowBytes, releaseBytes } from "../../../remote/wire/buffer_pool.ts";
import "../../support/dirty_buffers.ts";

/** Indexes into `Orders.flags`: the flag that releases blocked threads, and three event counters. */
export const FLAG = { released: 0, blocked: 1, stopped: 2, disposed: 3 } as const;

/** What the threads are started with. */
export interface Orders {
  readonly flags?: Int32Array;
  /** What the setup of the last thread does. */
  readonly setup?: "throws" | "hangs";
}

/** Calls the method `name` of {@linkcode Jobs}. */
export interface Job extends Message<unknown> {
  readonly type: "job";
  readonly name: keyof Jobs;
  readonly text: string;
}

export const JobProtocol: Protocol<Job> = protocol<Job>({ job: { name: "Job", request: json(), reply: json() } });

/** Asks the `Clerk` actor of thread `id` to run a job. */
export function ask({ client }: Pick<Threads, "client">, id: string, name: keyof Jobs, text = ""): Promise<unknown> {
  return client.remoteAddr(id, JobProtocol).send({ type: "job", name, text }, { timeout: 120_000 });
}

/** The operations that a test can run in a thread. */
export class Jobs {
  readonly #thread: ThreadContext<Orders>;
  readonly #notes: string[] = [];

  constructor(thread: ThreadContext<Orders>) {
    this.#thread = thread;
  }
  who(): string {
    return this.#thread.node.id;
  }
  echo(text: string): string {
    return text;
  }
  readAfterRelease(): number {
    const bytes = borrowBytes(5_000).fill(1);
    releaseBytes(bytes);
    return bytes[0]!;
  }
  note(text: string): void {
    this.#notes.push(text);
  }
  notes(): string[] {
    return this.#notes.splice(0);
  }
  names(): string[] {
    return this.#thread.node.actors.map(({ name }) => name).sort();
  }
  async call(name: string): Promise<unknown> {
    await this.#thread.node.waitForActor(name);
    return await ask(this.#thread, name, "who");
  }
  register(name: string, ctx: Context<Job>): void {
    this.#thread.node.register(name, ctx.address, JobProtocol);
  }
  watch(name: string, ctx: Context<Job>): void {
    ctx.watch(this.#thread.client.remoteAddr(name, JobProtocol));
  }
  may(name: string): boolean {
    return Deno.permissions.querySync({ name } as Deno.PermissionDescriptor).state === "granted";
  }
  hang(): LateReply<unknown> {
    return new LateReply();
  }
  /** Blocks the event loop like a long computation, but without using the CPU. */
  block(): void {
    count(this.#thread.data, FLAG.blocked);
    Atomics.wait(this.#thread.data.flags!, FLAG.released, 0);
  }
  loop(): never {
    count(this.#thread.data, FLAG.blocked);
    for (;;);
  }
  throw(): LateReply<unknown> {
    setTimeout(() => {
      throw new RangeError("Nobody catches this");
    });
    return this.hang();
  }
  bug(): never {
    throw new RangeError("The clerk has a bug");
  }
  exit(): never {
    Deno.exit(3);
  }
  /** Allocates 160 MB. */
  hoard(): number {
    return Array.from({ length: 2_000 }, () => new Array(10_000).fill(0.5)).length;
  }
}

class Clerk extends Actor<Job> {
  readonly #jobs: Jobs;
  readonly #orders: Orders;

  constructor(thread: ThreadContext<Orders>) {
    super();
    this.#jobs = new Jobs(thread);
    this.#orders = thread.data;
  }
  job({ name, text }: Job, ctx: Context<Job>): unknown {
    return this.#jobs[name](text, ctx);
  }
  override terminated({ reason }: { readonly reason: string }): void {
    this.#jobs.note(reason);
  }
  override stopped(): void {
    count(this.#orders, FLAG.stopped);
  }
}

function count({ flags }: Orders, flag: number): void {
  if (flags === undefined) return;
  Atomics.add(flags, flag, 1);
  Atomics.notify(flags, flag);
}

export const Clerks: ThreadModule<Orders> = threadModule(import.meta.url, async (thread) => {
  const { system, node, data, use } = thread;
  const setup = thread.index === thread.count - 1 ? data.setup : undefined;
  if (setup === "throws") throw new RangeError("The setup has failed");
  if (setup === "hangs") await new Promise(() => count(data, FLAG.blocked));
  use({ [Symbol.dispose]: () => count(data, FLAG.disposed) });
  const clerk = system.spawn(() => new Clerk(thread), { strategy: SupervisorStrategy.resume });
  node.register(node.id, clerk, JobProtocol);
  node.register("clerks", clerk, JobProtocol, { group: true });
});

/** The main thread's handle on the shared flags. Disposal releases the blocked threads. */
export class Flags implements Disposable {
  readonly flags: Int32Array = new Int32Array(new SharedArrayBuffer(16));

  /** Resolves once threads have blocked `times` times in total. */
  async blocked(times: number): Promise<void> {
    for (let seen = 0; seen < times; seen = Atomics.load(this.flags, FLAG.blocked)) {
      await Atomics.waitAsync(this.flags, FLAG.blocked, seen).value;
    }
  }
  release(): void {
    count(this, FLAG.released);
  }
  [Symbol.dispose](): void {
    this.release();
  }
}
