/**
 * Shards whose actors run in this process: of durable actors, and of ordinary ones.
 * @module
 */

import type { SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import type { Clock } from "../../clock.ts";
import type { AnyMessage } from "../../message.ts";
import type { ActorSystem } from "../../system.ts";
import type { KeyedKind } from "../host/keyed_actors.ts";
import { InMemoryActors, type KeyedSendOptions } from "../host/living_actors.ts";
import type { OpenShard } from "../host/open_shard.ts";
import type { HistoryStore } from "../host/projection.ts";
import type { SharedShard } from "../store/shared_store.ts";
import type { Claim } from "../store/store.ts";
import { keyOf, kindOf, streamOf } from "../store/turn.ts";
import type { Operation } from "../workflow/ref.ts";
import type { LocalShard } from "./own_shards.ts";

/** A shard of durable actors or workflows. */
export class DurableShard implements LocalShard {
  readonly open: OpenShard;
  readonly #release: (claim: Claim) => Promise<void>;
  #isLeaving = false;

  /** Wraps a claimed shard; `release` gives up the claim. */
  constructor(open: OpenShard, release: (claim: Claim) => Promise<void>) {
    this.open = open;
    this.#release = release;
  }

  get isOpen(): boolean {
    return !this.#isLeaving && this.open.shard.gate.closed === undefined;
  }

  send(stream: string, message: AnyMessage, options?: KeyedSendOptions): Promise<unknown> {
    return this.open.shard.send(stream, message, options);
  }

  tell(stream: string, message: AnyMessage, options?: SendOptions): Promise<SendResult> {
    return this.open.shard.tell(stream, message, options);
  }

  tryTell(stream: string, message: AnyMessage): TrySendResult {
    return this.open.shard.tryTell(stream, message);
  }

  async operate(stream: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    const workflows = this.open.workflows.get(kindOf(stream));
    if (workflows === undefined) throw noWorkflowError(stream);
    return await workflows.operate(keyOf(stream), operation, options?.signal);
  }

  async giveUp(): Promise<void> {
    this.#isLeaving = true;
    await this.open.close();
    await this.#release(this.open.shard.gate.claim);
  }
}

/** A shard of ordinary actors. */
export class InMemoryShard implements LocalShard {
  readonly actors: InMemoryActors;
  readonly #system: ActorSystem;
  readonly #release: () => Promise<void>;

  /** Starts the actors that always run; `release` gives the shard back. */
  constructor(
    { system, clock }: { readonly system: ActorSystem; readonly clock: Clock },
    kind: KeyedKind,
    isHere: (key: string) => boolean,
    release: () => Promise<void>,
  ) {
    this.#system = system;
    this.#release = release;
    this.actors = new InMemoryActors((stream) => kind.start(system, stream));
    for (const key of kind.always) if (isHere(key)) this.actors.keep(streamOf(kind.name, key), clock);
  }

  get isOpen(): boolean {
    return !this.actors.isClosed;
  }

  send(stream: string, message: AnyMessage, options?: KeyedSendOptions): Promise<unknown> {
    return this.actors.send(stream, message, options);
  }

  tell(stream: string, message: AnyMessage, options?: SendOptions): Promise<SendResult> {
    return this.actors.tell(stream, message, options);
  }

  tryTell(stream: string, message: AnyMessage): TrySendResult {
    return this.actors.tryTell(stream, message);
  }

  operate(stream: string): Promise<never> {
    return Promise.reject(noWorkflowError(stream));
  }

  async giveUp(): Promise<void> {
    await this.actors.close(this.#system);
    await this.#release();
  }
}

function noWorkflowError(stream: string): TypeError {
  return new TypeError(`Cannot do that with /${stream}: it is no workflow`);
}

/**
 * One shard's events, for projections. A projection covers all shards, so ids are mapped to be unique across shards
 * while keeping their order within each.
 */
export function historyOf(store: SharedShard, index: number, shards: number): HistoryStore {
  const outside = (id: number) => id * shards + index;
  const inside = (id: number) => Math.floor(id / shards);
  return {
    history: async (kind, afterId) => {
      const { events, lastId, isLast } = await store.history(kind, inside(afterId));
      return { events: events.map((event) => ({ ...event, id: outside(event.id) })), lastId: outside(lastId), isLast };
    },
    cursor: async (projection) => outside(await store.cursor(projection)),
    moveCursor: (projection, id) => store.moveCursor(projection, inside(id)),
    forgetCursor: (projection) => store.forgetCursor(projection),
  };
}
