/**
 * Lets the starts and calls of one sender reach a queue in their order. Each passes through a different journal, so the
 * order of tells alone does not ensure that. Starts are delayed only for queues that run workflows one at a time.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { AnyMessage } from "../../actor/message.ts";
import type { TellPacer } from "../../durable/shard/features.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { Call, Start, Watch } from "../journal/requests.ts";
import { QUEUE_JOIN_MS } from "../limits.ts";
import { workflowsIn } from "./workflows_in.ts";

/** The in-flight workflow starts from one sender to one kind. */
interface StartChain {
  /** Resolves when the next start may be sent. */
  last: Promise<void>;
  /** Whether a start has timed out. The later ones are then sent at once, since each might take as long. */
  isBroken: boolean;
}

/** Paces the starts of workflows that the outbox of a shard delivers. */
export class StartOrder implements TellPacer {
  readonly #shard: Shard;
  readonly #chains: Map<string, StartChain> = new Map();
  /**
   * The kinds whose starts need no ordering. A kind may be hosted only on other nodes, where this node cannot see its
   * queue options. So this is learned from the reply to the kind's latest start.
   */
  readonly #unorderedKinds: Set<string> = new Set();

  constructor(shard: Shard) {
    this.#shard = shard;
  }

  /** Calls `send`, after the sender's earlier workflow starts if order matters, and resolves with the reply. */
  deliver(target: string, message: AnyMessage, send: () => Promise<unknown>): Promise<unknown> {
    const sender = senderOf(message);
    if (sender === undefined) return send();
    const kind = kindOf(target);
    if (this.#shard.isShared) {
      if (this.#unorderedKinds.has(kind)) return this.#sendAndNoteOrdering(kind, send);
      return this.#sendInOrder(`${kind} ${sender}`, undefined, () => this.#sendAndNoteOrdering(kind, send), target);
    }
    if (workflowsIn(this.#shard).get(kind)?.hostedWorkflow.admission.startReply !== "in order") return send();
    // Load the journal before the start is sent. Journals that are already loaded handle their starts in the order of
    // sending, and use the same outbox. So the next start need not wait for this one's commit.
    const loaded = this.#shard.actors.send(target, { type: "look" }).catch(ignore("The start fails in the same way"));
    return this.#sendInOrder(`${kind} ${sender}`, loaded, send, undefined);
  }

  /** Sends after the previous start and `ready`. With a `target`, the next start waits until that one is enqueued. */
  async #sendInOrder(
    id: string,
    ready: Promise<unknown> | undefined,
    send: () => Promise<unknown>,
    target: string | undefined,
  ): Promise<unknown> {
    const chain = this.#chains.get(id) ?? { last: Promise.resolve(), isBroken: false };
    const { promise, resolve } = Promise.withResolvers<void>();
    const before = chain.last;
    chain.last = promise;
    this.#chains.set(id, chain);
    await Promise.all([before, ready]);
    const reply = this.#shard.isOpen ? send() : Promise.reject(new Error("The shard is closing"));
    const next = (): void => {
      if (chain.last === promise) this.#chains.delete(id);
      resolve();
    };
    if (target === undefined || chain.isBroken || this.#unorderedKinds.has(kindOf(target))) next();
    else this.#hasJoined(reply).then((hasJoined) => chain.isBroken = !hasJoined).then(next);
    return await reply;
  }

  async #sendAndNoteOrdering(kind: string, send: () => Promise<unknown>): Promise<unknown> {
    const reply = await send();
    if (reply === true) this.#unorderedKinds.add(kind);
    else if (reply === "in order") this.#unorderedKinds.delete(kind);
    return reply;
  }

  /** Waits until a start is stored, and with it the job. Returns `false` on a timeout or a failure. */
  async #hasJoined(reply: Promise<unknown>): Promise<boolean> {
    let hasJoined = false;
    await waitAtMost(this.#shard.clock, QUEUE_JOIN_MS, reply.then(() => hasJoined = true));
    return hasJoined;
  }
}

/** Returns the actor that sent a `start`, `call` or `watch` message; undefined for any other message. */
function senderOf(message: AnyMessage): string | undefined {
  const { type } = message;
  return type === "start" || type === "call" || type === "watch"
    ? (message as Start | Call | Watch)["~from"]
    : undefined;
}
