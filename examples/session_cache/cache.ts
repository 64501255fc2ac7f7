/**
 * The cache: each node has one shard in a group, and a key picks the shard.
 * @module
 */

import { ActorSystem, type AddrOf, ask, MessageError, type Methods } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { type SessionMessage, SessionProtocol } from "./messages.ts";
import { type Session, Shard } from "./shard.ts";

const GROUP = "sessions";

/** Sessions move in batches, because a connection refuses asks beyond a certain number and total size. */
const BATCH_SESSIONS_MAX = 200;
const BATCH_CHARS_MAX = 250_000;

export interface CacheOptions {
  /** The key of the cluster. It is optional on loopback. */
  readonly secret: string | undefined;
  /** The most sessions that this node keeps. */
  readonly sessionsMax: number;
}

/** A node that keeps its share of the sessions, and hands them over when nodes join and leave. */
export class SessionCache implements AsyncDisposable {
  readonly #system = new ActorSystem();
  readonly #node: ClusterNode;
  readonly #client: ClusterClient;
  readonly #shard: AddrOf<Shard>;
  #following: Promise<void> = Promise.resolve();
  #moving: Promise<number> = Promise.resolve(0);

  constructor(id: string, addr: string, { secret, sessionsMax }: CacheOptions) {
    const options = { clusterName: "sessions", preset: "local" } as const;
    this.#node = new ClusterNode(id, addr, secret === undefined ? options : { ...options, key: secret });
    this.#client = new ClusterClient(this.#node);
    this.#shard = this.#system.spawn(() => new Shard(sessionsMax), { name: GROUP });
    this.#node.register(GROUP, this.#shard, SessionProtocol, { group: true });
  }

  get addr(): string {
    return this.#node.addr;
  }

  /** Joins the cluster. From then on the other shards are known, so every key goes to the right one. */
  async join(seeds: readonly string[], options: { signal?: AbortSignal } = {}): Promise<void> {
    this.#following = this.#follow();
    await this.#node.join(seeds, options);
  }

  /** Resolves when this many nodes keep sessions, and the other nodes' sessions have moved to them. */
  async settled(nodes: number): Promise<void> {
    await this.#node.waitForActor(GROUP, { count: nodes });
    if (this.#shards > nodes) await this.#shrunk(nodes); // a node that has left is still listed
    await this.#moveToOthers();
  }

  /** The node that a key belongs to at the moment. */
  homeOf(key: string): string | undefined {
    return this.#client.remoteAddr(GROUP, SessionProtocol, { key }).node;
  }

  /** Keeps a session for `ttlMs`. Resolves with the key of a session that was evicted for it, if any. */
  put(key: string, session: Session, ttlMs: number): Promise<string | null> {
    return this.#ask(key, (shard) => shard.put({ key, session, ttlMs }));
  }
  get(key: string): Promise<Session | null> {
    return this.#ask(key, (shard) => shard.get({ key }));
  }
  /** Extends a session to `ttlMs` from now. Resolves with whether it exists. */
  touch(key: string, ttlMs: number): Promise<boolean> {
    return this.#ask(key, (shard) => shard.touch({ key, ttlMs }));
  }
  /** Resolves with whether the session existed. */
  delete(key: string): Promise<boolean> {
    return this.#ask(key, (shard) => shard.delete({ key }));
  }

  /** Hands the sessions over to the remaining nodes, and leaves. Resolves with how many they have taken. */
  async leave(): Promise<number> {
    this.#node.unregisterActor(GROUP); // from now on every key belongs to another node
    const taken = await this.#moveToOthers();
    await this.#node.leave();
    await this.#following; // the events end with the node
    await this.#system.shutdown();
    return taken;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave();
  }

  /** Asks the shard of a key. Retries once if the message was not delivered, because its node is gone or leaving. */
  async #ask<T>(key: string, send: (shard: Methods<SessionMessage>) => Promise<T>): Promise<T> {
    const shard = ask(this.#client.remoteAddr(GROUP, SessionProtocol, { key }));
    try {
      return await send(shard);
    } catch (error) {
      if (error instanceof MessageError && error.outcome === "not-delivered") return await send(shard);
      throw error;
    }
  }

  /** A node that joins takes over its keys and their sessions. */
  async #follow(): Promise<void> {
    for await (const event of this.#node.events) if (event.kind === "registered") await this.#moveToOthers();
  }

  /**
   * Moves the sessions that belong to other nodes. They are missing meanwhile, so one that is deleted then comes back.
   * They are lost if the move fails.
   */
  #moveToOthers(): Promise<number> {
    return this.#moving = this.#moving.then(async () => {
      const leaves = (key: string) => this.homeOf(key) !== this.#node.id;
      const moving = await ask(this.#shard).release({ leaves });
      const replies: PromiseSettledResult<boolean>[] = [];
      for (const batch of batchesOf(moving)) {
        const asks = batch.map((one) => this.#ask(one.key, (shard) => shard.adopt(one)));
        replies.push(...await Promise.allSettled(asks));
      }
      const failed = replies.filter((reply) => reply.status === "rejected");
      // The last node has nowhere to move its sessions, which is no failure.
      if (failed[0] && this.#shards > 0) console.warn(`Cannot move ${failed.length} sessions: ${failed[0].reason}`);
      return replies.filter((reply) => reply.status === "fulfilled" && reply.value).length;
    });
  }

  async #shrunk(nodes: number): Promise<void> {
    for await (const _ of this.#node.events) if (this.#shards <= nodes) return;
  }

  get #shards(): number {
    return this.#node.actors.filter(({ name }) => name === GROUP).length;
  }
}

function* batchesOf<T>(sessions: readonly T[]): Generator<T[]> {
  const batch: T[] = [];
  let chars = 0;
  for (const session of sessions) {
    const { length } = JSON.stringify(session);
    if (batch.length === BATCH_SESSIONS_MAX || chars + length > BATCH_CHARS_MAX) {
      yield batch.splice(0);
      chars = 0;
    }
    batch.push(session);
    chars += length;
  }
  yield batch;
}
