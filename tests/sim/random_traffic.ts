/**
 * Random streams and sent addresses between simulated hosts, and the record of what must hold for them: a stream ends
 * whole or with an error, its source is released, and a watcher is notified once, after the actor's results.
 * @module
 */

import { isDeepStrictEqual } from "node:util";
import {
  type ActorRef,
  type ActorSystem,
  type AddrOf,
  ask,
  AskTimeoutError,
  type Clock,
  type ContextOf,
  LateReply,
  MessageError,
  type MessagesOf,
  MethodActor,
  Rejection,
  tell,
  type Terminated,
} from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";
import { ConnectionLostError, type Protocol, protocol, type RemoteServer } from "@cinema/cinema/remote";
import type { Seeded } from "../support/seeded.ts";

/** Longer than any transfer, so that only a lost message times out. */
const PATIENT = { timeout: 600_000 };

type Chunk = Uint8Array | { index: number; text: string };

/** The plan of one stream, and what has become of its two ends. */
interface Transfer {
  readonly id: number;
  readonly route: "download" | "upload" | "told upload" | "round trip";
  readonly sizes: readonly number[];
  readonly content: "bytes" | "objects" | "both";
  /** What the source does after its last chunk. */
  readonly ending: "close" | "error" | "idle";
  /** After how many chunks the reader cancels. */
  readonly cancelAfter: number;
  readonly timeout: number;
  readonly mayBeCut: boolean;
  source: "unused" | "open" | "released";
  reader: "unused" | "reading" | "done";
}

/** What a boss has seen of one worker. */
interface Job {
  readonly id: number;
  readonly results: number;
  /** How long the worker takes before its first result. */
  readonly ms: number;
  readonly mayBeCut: boolean;
  received: number;
  state: "hiring" | "watching" | "ended";
}

/** Options for one stream or job. */
export interface TrafficOptions {
  /** Whether its connection may be lost. */
  readonly mayBeCut?: boolean;
}

class Worker extends MethodActor {
  async work(
    { boss, results, ms }: { boss: AddrOf<Boss>; results: number; ms: number },
    ctx: ContextOf<Worker>,
  ): Promise<void> {
    if (ms > 0) await ctx.sleep(ms);
    for (let index = 0; index < results; index++) await tell(boss).result({ index }, PATIENT);
    ctx.stop();
  }
}

class Boss extends MethodActor {
  readonly #job: Job;
  readonly #breach: (what: string) => void;

  constructor(job: Job, breach: (what: string) => void) {
    super();
    this.#job = job;
    this.#breach = (what) => breach(`the boss of ${JSON.stringify(job)} ${what}`);
  }

  async employ({ worker }: { worker: AddrOf<Worker> }, ctx: ContextOf<Boss>): Promise<void> {
    this.#job.state = "watching";
    ctx.watch(worker);
    const { results, ms } = this.#job;
    const order = { boss: ctx.address, results, ms };
    // A leaving node waits only for asks.
    if (ms > 0) ask(worker).work(order, PATIENT).catch((error) => this.#breach(`got no reply: ${error}`));
    else await tell(worker).work(order, PATIENT);
  }

  result({ index }: { index: number }): void {
    const { received, mayBeCut } = this.#job;
    if (mayBeCut ? index < received : index !== received) this.#breach(`got result ${index}`);
    this.#job.received = index + 1;
  }

  override terminated({ reason }: Terminated): void {
    const { state, received, results, mayBeCut } = this.#job;
    const isComplete = reason === "stopped" && received === results;
    if (state === "ended" || !(isComplete || mayBeCut)) this.#breach(`was notified of "${reason}"`);
    this.#job.state = "ended";
  }
}

/** The far end of streams, and the parent of workers. */
class Depot extends MethodActor {
  readonly #traffic: RandomTraffic;
  readonly #clock: Clock;

  constructor(traffic: RandomTraffic, clock: Clock) {
    super();
    this.#traffic = traffic;
    this.#clock = clock;
  }

  download({ id }: { id: number }): ReadableStream<Chunk> {
    return this.#traffic.source(id, this.#clock);
  }

  upload({ id, stream }: { id: number; stream: ReadableStream<Chunk> }): LateReply<void> {
    const reply = new LateReply<void>();
    this.#traffic.read(id, stream, this.#clock).then(() => reply.resolve(), reportError);
    return reply;
  }

  relay({ stream }: { stream: ReadableStream<Chunk> }): ReadableStream<Chunk> {
    return stream;
  }

  hire(_: object, ctx: ContextOf<Depot>): AddrOf<Worker> {
    // A worker whose order was lost ends by itself.
    return ctx.spawnChild(() => new Worker(), { idleTimeout: 30_000 });
  }

  async introduce({ boss, worker }: { boss: AddrOf<Boss>; worker: AddrOf<Worker> }): Promise<void> {
    await tell(boss).employ({ worker }, PATIENT);
  }
}

export type DepotRef = ActorRef<MessagesOf<Depot>>;
export const Depots: Protocol<MessagesOf<Depot>> = protocol(Depot, [
  "download",
  "upload",
  "relay",
  "hire",
  "introduce",
]);

/** Starts random streams and jobs, and calls `breach` for everything that must not happen to them. */
export class RandomTraffic {
  readonly #random: Seeded;
  readonly #breach: (what: string) => void;
  readonly #transfers: Transfer[] = [];
  readonly #sources: Map<Transfer, ReadableStream<Chunk>> = new Map();
  readonly #jobs: Job[] = [];

  constructor(random: Seeded, breach: (what: string) => void) {
    this.#random = random;
    this.#breach = breach;
  }

  /** The streams and jobs that have not ended. A source that was never locked still belongs to its maker. */
  get unfinished(): object[] {
    const isHeld = (transfer: Transfer) => transfer.source === "open" && this.#sources.get(transfer)!.locked;
    return [
      ...this.#transfers.filter((transfer) => transfer.reader === "reading" || isHeld(transfer)),
      ...this.#transfers.filter((transfer) => transfer.reader === "unused" && !mayFail(transfer)),
      ...this.#jobs.filter(({ state, mayBeCut }) => state === "watching" || (state === "hiring" && !mayBeCut)),
    ];
  }

  /** Registers a depot, and exposes bosses and workers. */
  serve(name: string, system: ActorSystem, endpoint: ClusterNode | RemoteServer): void {
    endpoint.expose(Boss, protocol(Boss, ["employ", "result"]));
    endpoint.expose(Worker, protocol(Worker, ["work"]));
    endpoint.register(name, system.spawn(() => new Depot(this, system.clock)), Depots);
  }

  /** Sends a random stream to a depot, or fetches one from it. */
  async stream({ clock }: ActorSystem, depot: DepotRef, { mayBeCut = false }: TrafficOptions = {}): Promise<void> {
    const transfer = this.#plan(mayBeCut);
    const { id, route, timeout } = transfer;
    try {
      if (route === "download") return await this.read(id, await ask(depot).download({ id }, { timeout }), clock);
      const stream = this.source(id, clock);
      if (route === "upload") await ask(depot).upload({ id, stream }, { timeout });
      else if (route === "told upload") await tell(depot).upload({ id, stream }, { timeout });
      else await this.read(id, await ask(depot).relay({ stream }, { timeout }), clock);
    } catch (error) {
      const isExpected = mayFail(transfer) && error instanceof (mayBeCut ? MessageError : AskTimeoutError);
      if (!isExpected) this.#breach(`the ask of ${describe(transfer)} failed: ${error}`);
    }
  }

  /** Hires a worker at `home`. A new boss in `system` gets its address by way of `broker`, and watches it work. */
  async job(
    system: ActorSystem,
    { home, broker, ms = 0, mayBeCut = false }:
      & TrafficOptions
      & Readonly<{ home: DepotRef; broker: DepotRef; ms?: number }>,
  ): Promise<void> {
    const results = this.#random.pick([0, 1, 5, 100]);
    const job: Job = { id: this.#jobs.length, results, ms, mayBeCut, received: 0, state: "hiring" };
    this.#jobs.push(job);
    const boss = system.spawn(() => new Boss(job, this.#breach), { capacity: this.#random.pick([2, 256]) });
    try {
      await ask(broker).introduce({ boss, worker: await ask(home).hire({}, PATIENT) }, PATIENT);
    } catch (error) {
      if (!(mayBeCut && error instanceof MessageError)) this.#breach(`job ${job.id} failed: ${error}`);
    }
  }

  /** Makes the source of a transfer. */
  source(id: number, clock: Clock): ReadableStream<Chunk> {
    const transfer = this.#transfers[id]!;
    let index = 0;
    const stream = new ReadableStream<Chunk>(
      {
        pull: async (controller) => {
          await this.#hesitate(clock);
          if (transfer.source === "released") return;
          if (index < transfer.sizes.length) return controller.enqueue(chunkOf(transfer, index++));
          if (transfer.ending === "idle") return;
          transfer.source = "released";
          if (transfer.ending === "close") controller.close();
          else controller.error(new Rejection(`Source ${id} has failed`));
        },
        cancel: () => {
          transfer.source = "released";
        },
      },
      { highWaterMark: 0 },
    );
    transfer.source = "open";
    this.#sources.set(transfer, stream);
    return stream;
  }

  /** Reads the stream of a transfer as planned, and compares each chunk and the end with the plan. */
  async read(id: number, stream: ReadableStream<Chunk>, clock: Clock): Promise<void> {
    const transfer = this.#transfers[id]!;
    const reader = stream.getReader();
    let count = 0;
    const breach = (what: string) => this.#breach(`${describe(transfer)} ${what} after ${count} chunks`);
    if (transfer.reader !== "unused") breach("arrived twice");
    transfer.reader = "reading";
    try {
      for (; count < transfer.cancelAfter; count++) {
        await this.#hesitate(clock);
        const { done, value } = await reader.read();
        if (done) {
          if (transfer.ending !== "close" || count !== transfer.sizes.length) breach("ended cleanly");
          return;
        }
        if (!isDeepStrictEqual(value, chunkOf(transfer, count))) breach("had a wrong chunk");
      }
      // cancel() rejects if the stream has already failed, which the checks below then judge.
      await reader.cancel();
    } catch (error) {
      const isOwn = error instanceof Rejection && error.message === `Source ${id} has failed`;
      if (isOwn ? count !== transfer.sizes.length : !mayEndWith(transfer, error)) breach(`failed with ${error}`);
    } finally {
      transfer.reader = "done";
    }
  }

  #plan(mayBeCut: boolean): Transfer {
    const random = this.#random;
    const [countMax, sizeMax] = random.pick([[3, 10], [400, 30], [40, 20_000], [8, 300_000]] as const);
    const sizes = Array.from({ length: random.below(countMax) }, () => Math.floor(sizeMax * random.next() ** 2));
    const ending = random.pick(["close", "close", "close", "error", "idle"] as const);
    const cancelAfter = random.pick([sizes.length, random.below(sizes.length)]);
    const transfer: Transfer = {
      id: this.#transfers.length,
      route: random.pick(["download", "download", "upload", "told upload", "round trip"] as const),
      sizes,
      content: random.pick(["bytes", "objects", "both"] as const),
      ending,
      cancelAfter: ending === "idle" || random.below(5) === 0 ? cancelAfter : Infinity,
      timeout: random.below(4) === 0 ? Math.ceil(500 ** random.next()) : PATIENT.timeout,
      mayBeCut,
      source: "unused",
      reader: "unused",
    };
    this.#transfers.push(transfer);
    return transfer;
  }

  async #hesitate(clock: Clock): Promise<void> {
    if (this.#random.below(20) > 0) return;
    await new Promise<void>((resolve) => clock.schedule(this.#random.below(300), resolve));
  }
}

function mayFail({ timeout, mayBeCut }: Transfer): boolean {
  return mayBeCut || timeout < PATIENT.timeout;
}

/** Whether a stream that is being read may fail with an error that is not its source's. A timeout is no reason. */
function mayEndWith({ mayBeCut }: Transfer, error: unknown): boolean {
  return mayBeCut && error instanceof ConnectionLostError;
}

function describe(transfer: Transfer): string {
  return `stream ${JSON.stringify({ ...transfer, sizes: transfer.sizes.length })}`;
}

function chunkOf({ id, sizes, content }: Transfer, index: number): Chunk {
  const size = sizes[index] ?? 0;
  if (content === "objects" || (content === "both" && size % 2 === 0)) {
    return { index, text: `${id}`.padEnd(size, "é") };
  }
  const bytes = new Uint8Array(size);
  for (let at = 0; at < size; at++) bytes[at] = (id + index + at) % 251;
  return bytes;
}
