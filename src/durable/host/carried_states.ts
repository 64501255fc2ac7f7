/**
 * The states of a kind with the option `handover`, between one actor of a key and the next.
 * @module
 */

import type { Terminated } from "../../watch.ts";
import { decode, encode } from "../value/storable.ts";
import type { HomeContext } from "./entities_home.ts";
import type { AnyActor, InMemoryKind } from "./in_memory_kind.ts";

/** How often a state is sent. One that exceeds `frameBytesMax` would otherwise hold its key up for ever. */
const SENDS_MAX = 5;

/** The states of one shard that no started actor has now, encoded, by entity id. */
export class CarriedStates {
  readonly #kind: InMemoryKind;
  readonly #context: HomeContext;
  readonly #states: Map<string, { readonly text: string; sends: number }> = new Map();

  constructor(kind: InMemoryKind, context: HomeContext) {
    this.#kind = kind;
    this.#context = context;
  }

  get ids(): string[] {
    return [...this.#states.keys()];
  }

  lengthOf(entityId: string): number {
    return this.#states.get(entityId)?.text.length ?? 0;
  }

  /** Returns a state for the next owner. It stays here, because the reply may be lost. */
  send(entityId: string): string | undefined {
    const state = this.#states.get(entityId);
    if (state === undefined) return undefined;
    if (++state.sends <= SENDS_MAX) return state.text;
    this.#logLoss(entityId, "it did not arrive. It may be larger than frameBytesMax");
    return undefined;
  }

  /** Adds a state that has arrived. */
  add(entityId: string, text: string): void {
    if (this.#states.has(entityId)) this.#logLoss(entityId, "its key had two actors, as in a partition");
    else this.#states.set(entityId, { text, sends: 0 });
  }

  /** Removes a state, so that a restart does not go back to it. Returns whether there was one. */
  delete(entityId: string): boolean {
    return this.#states.delete(entityId);
  }

  /** Returns a copy of a state for its next actor. */
  read(entityId: string): unknown {
    try {
      return decode(this.#states.get(entityId)?.text);
    } catch (error) {
      this.#logLoss(entityId, "this node cannot decode it", error);
      return undefined;
    }
  }

  /** Keeps the state of an actor that has ended for a move. `drained` is undefined if it did not finish its mailbox. */
  save(entityId: string, drained: AnyActor | undefined, { reason, error }: Terminated): void {
    if (!this.#kind.handover) return;
    if (drained === undefined && reason !== "stopped" && !this.#states.has(entityId)) {
      const advice = reason === "shutdown" ? ". Await entities.close() before the system shuts down" : "";
      this.#logLoss(entityId, `its actor ended as "${reason}" before it could move${advice}`, error);
    }
    try {
      const text = drained && encode(this.#kind.handover(drained), "the state");
      if (text !== undefined) this.#states.set(entityId, { text, sends: 0 });
    } catch (error) {
      this.#logLoss(entityId, "the handover function threw, or its result cannot be sent", error);
    }
  }

  #logLoss(entityId: string, why: string, error?: unknown): void {
    this.#kind.logLoss(this.#context, entityId, why, error);
  }
}
