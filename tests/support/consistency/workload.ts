/**
 * Registers, counters and accounts for `checker.ts`, and what clients do with them. Each actor logs the ids of the
 * operations that changed it, so the checker need not search for their order.
 *
 * @module
 */

import { type Message, MessageError, type Random } from "../../../mod.ts";
import { DurableActor, type DurableContext, type Entities, type Entity, entity } from "../../../src/durable/mod.ts";

/** An actor's value after an operation. `version` counts its changes. */
export interface Reply {
  readonly value: number;
  readonly version: number;
  readonly hasChanged: boolean;
}

/** An actor's value and operation log. An incoming credit is logged as the negated id of its transfer. */
export interface Contents {
  value: number;
  log: number[];
}

export interface Read extends Message<Reply> {
  readonly type: "read";
}
export interface Dump extends Message<Contents> {
  readonly type: "dump";
}
/** With `expected` it is a compare-and-set. */
export interface Write extends Message<Reply> {
  readonly type: "write";
  readonly id: number;
  readonly value: number;
  readonly expected?: number;
}
interface Add extends Message<Reply> {
  readonly type: "add";
  readonly id: number;
  readonly amount: number;
}
/** Moves money to another account. Does nothing if the balance is too low. */
interface Transfer extends Message<Reply> {
  readonly type: "transfer";
  readonly id: number;
  readonly amount: number;
  readonly to: string;
  /** Delays the credit with a timer, which all pending transfers of the account share. */
  readonly afterMs?: number;
}
interface Release extends Message {
  readonly type: "release";
}
type Command = Read | Dump | Write | Add | Transfer | Release;

/** An event of a counter, as a projection got it. */
export interface Projected {
  readonly key: string;
  /** The id of the operation. */
  readonly id: number;
  /** Undefined on a node of format 1. */
  readonly uid: string | undefined;
}

/** Identifies one actor of the workload. */
export interface Target {
  readonly kind: "register" | "counter" | "account";
  readonly key: string;
}

/** What a client asks of a node. */
export interface Request extends Target {
  readonly message: Command;
  readonly idempotencyKey?: string;
}

/** The outcome that a client sees: a reply, a definite failure without effect, or an unknown outcome. */
export type Result<T = Reply> = T | "failed" | "unknown";

/** A request with all its tries, timed by one clock. */
export interface Operation extends Request {
  readonly startedAt: number;
  readonly endedAt: number;
  readonly result: Result;
}

/** The value with which every actor begins. */
export const INITIAL = 100;

/** The timeout of each ask. */
export const ASK_MS = 4_000;

/** How often a request with an idempotency key is sent at most. */
const TRIES = 3;

const KINDS = {
  register: entity<Command>("register"),
  counter: entity<Command>("counter"),
  account: entity<Command>("account"),
};
/** The kind of the registers, with the messages that they get. */
export const Registers: Entity<Read | Dump | Write> = entity<Read | Dump | Write>("register");
const KEYS = ["a", "b", "c", "d"];

/** All actors. They are few, so that operations on one overlap. */
export const TARGETS: readonly Target[] = (["register", "counter", "account"] as const)
  .flatMap((kind) => KEYS.map((key) => ({ kind, key })));

function replyOf({ value, log }: { value: number; log: readonly number[] }, hasChanged: boolean): Reply {
  return { value, version: log.length, hasChanged };
}

/** Registers and accounts have a plain state. */
class Plain extends DurableActor<Command, Contents & { waiting: { id: number; amount: number; to: string }[] }> {
  read(): Reply {
    return replyOf(this.state, false);
  }
  dump(): Contents {
    return { value: this.state.value, log: [...this.state.log] };
  }
  write({ id, value, expected = this.state.value }: Write): Reply {
    return expected === this.state.value ? this.#change(id, value) : this.read();
  }
  add({ id, amount }: Add): Reply | Promise<Reply> {
    return this.#change(id, this.state.value + amount);
  }
  transfer({ id, amount, to, afterMs }: Transfer, ctx: DurableContext<Command>): Reply {
    if (amount > this.state.value) return this.read();
    if (afterMs === undefined) ctx.tell(KINDS.account, to, { type: "add", id: -id, amount });
    else if (this.state.waiting.push({ id, amount, to }) === 1) ctx.runLater(afterMs, { type: "release" });
    return this.#change(id, this.state.value - amount);
  }
  release(_: Release, ctx: DurableContext<Command>): void | Promise<void> {
    for (const { id, amount, to } of this.state.waiting.splice(0)) {
      ctx.tell(KINDS.account, to, { type: "add", id: -id, amount });
    }
  }
  #change(id: number, value: number): Reply {
    this.state.value = value;
    this.state.log.push(id);
    return replyOf(this.state, true);
  }
}

/** An account whose tells and timers have async handlers, which wait after they have changed the state. */
class WaitingAccount extends Plain {
  readonly #pause: () => Promise<void>;

  constructor(pause: () => Promise<void>) {
    super({ value: INITIAL, log: [], waiting: [] });
    this.#pause = pause;
  }
  override async add(message: Add): Promise<Reply> {
    const reply = await super.add(message);
    await this.#pause();
    return reply;
  }
  override async release(message: Release, ctx: DurableContext<Command>): Promise<void> {
    await super.release(message, ctx);
    await this.#pause();
  }
}

class Sum {
  value = INITIAL;
  log: number[] = [];
  added({ id, amount }: { id: number; amount: number }): void {
    this.value += amount;
    this.log.push(id);
  }
}

/** Counters are event-sourced. */
class Counter extends DurableActor<Read | Dump | Add, Sum> {
  read(): Reply {
    return replyOf(this.state, false);
  }
  dump(): Contents {
    return { value: this.state.value, log: [...this.state.log] };
  }
  add({ id, amount }: Add): Reply {
    this.persist({ type: "added", id, amount });
    return replyOf(this.state, true);
  }
}

/** The parts of the workload that older releases cannot host. */
export interface NewerActors {
  readonly hostRegisters: (entities: Entities) => void;
  /** What the async handlers of accounts wait for. */
  readonly pause: () => Promise<void>;
}

/** Lets a node host all three kinds. Counters and accounts are soon idle, and then read from the store again. */
export function hostWorkload(entities: Entities, newer?: NewerActors): void {
  const plain = () => new Plain({ value: INITIAL, log: [], waiting: [] });
  if (newer === undefined) entities.host(KINDS.register, plain);
  else newer.hostRegisters(entities);
  entities.host(KINDS.account, newer === undefined ? plain : () => new WaitingAccount(newer.pause), {
    idleTimeout: 2_000,
  });
  entities.host(entity<Read | Dump | Add>("counter"), () => new Counter(new Sum()), { idleTimeout: 500 });
}

/** Passes the events of the counters on, a batch at a time. */
export function projectCounters(entities: Entities, into: (batch: readonly Projected[]) => void): void {
  entities.project("audit", KINDS.counter, Sum, (events) => {
    into(events.flatMap(({ key, uid, event }) => event.type === "added" ? { key, uid, id: event.id } : []));
  });
}

/** Picks a random item. */
export function pick<T>(random: Random, items: Iterable<T>): T {
  const all = [...items];
  return all[Math.floor(random.next() * all.length)]!;
}

/** A random request. `id` is positive, and unique in its history. */
export function randomRequest(random: Random, id: number): Request {
  const target = pick(random, TARGETS);
  if (random.next() < 0.35) return { ...target, message: { type: "read" } };
  const upTo = (most: number) => 1 + Math.floor(random.next() * most);
  const changes: Record<Target["kind"], Command> = {
    register: { type: "write", id, value: upTo(3), ...random.next() < 0.5 ? { expected: upTo(3) } : {} },
    counter: { type: "add", id, amount: upTo(9) },
    account: { type: "transfer", id, amount: upTo(60), to: pick(random, KEYS) },
  };
  return { ...target, message: changes[target.kind], ...random.next() < 0.4 ? { idempotencyKey: `${id}` } : {} };
}

/** Sends a request once, from the node that has these entities. `T` is the reply to its message. */
export async function send<T = Reply>(entities: Entities, request: Request): Promise<Result<T>> {
  const { kind, key, message, idempotencyKey } = request;
  try {
    return await entities.at(KINDS[kind], key, { idempotencyKey }).send(message, { timeout: ASK_MS }) as T;
  } catch (error) {
    if (!(error instanceof MessageError)) throw error;
    return error.outcome === "not-delivered" ? "failed" : "unknown";
  }
}

/** Performs a request as a client does: with an idempotency key it tries again while the outcome is unknown. */
export async function perform(request: Request, now: () => number, once: () => Promise<Result>): Promise<Operation> {
  const startedAt = now();
  let result = await once();
  for (let tries = 1; tries < TRIES && result === "unknown" && request.idempotencyKey !== undefined; tries++) {
    const next = await once();
    // That a later try has failed says nothing about the first one.
    if (next !== "failed") result = next;
  }
  return { ...request, startedAt, endedAt: now(), result };
}
