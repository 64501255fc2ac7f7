/**
 * In-memory actors of which each starts only when the previous actor of its key has ended.
 * @module
 */

import type { Addr } from "../../addr.ts";
import { type DurableHooks, ON_DRAINED, ON_STARTED, STARTS_AFTER } from "../../internal/life/durable_hooks.ts";
import { cellOf } from "../../internal/sending/sending.ts";
import type { AnyMessage } from "../../message.ts";
import { CarriedStates } from "./carried_states.ts";
import type { HomeContext } from "./entities_home.ts";
import type { AnyActor, InMemoryKind } from "./in_memory_kind.ts";
import { InMemoryActors } from "./living_actors.ts";

/** The actors of an exclusive kind. One that has to wait already has its mailbox, so a tell never waits for a move. */
export class ExclusiveActors extends InMemoryActors {
  /** For each entity id, the end of all its actors so far, here or on earlier owners of the shard. */
  readonly ends: Map<string, Promise<void>> = new Map();
  readonly states: CarriedStates;
  /** How many actors wait for their predecessors. */
  waiting = 0;
  /** The actors that were running when their shard began to move. */
  #moving: ReadonlySet<unknown> | undefined;

  constructor(kind: InMemoryKind, context: HomeContext) {
    super(kind, context, (entityId, changed) => this.#start(kind, context, entityId, changed));
    this.states = new CarriedStates(kind, context);
  }

  /** Makes the later actors of an entity id wait for `ended`. */
  startAfter(entityId: string, ended: Promise<unknown>): void {
    const end: Promise<void> = Promise.all([this.ends.get(entityId), ended]).then(() => {
      if (this.ends.get(entityId) !== end) return;
      this.ends.delete(entityId);
    });
    this.ends.set(entityId, end);
  }

  /** Starts the actor of a state that has arrived, so that its timers run without a message. */
  resume(entityId: string): void {
    try {
      this.find(entityId);
    } catch {
      // The shard or the system has closed, so the state moves on as it is.
    }
  }

  /** Makes the actors that run now leave their states when they have drained. */
  keepStates(): void {
    this.#moving ??= new Set(this.ids().map((entityId) => this.running(entityId)));
  }

  #start(
    kind: InMemoryKind,
    context: HomeContext,
    entityId: string,
    changed: (entityId: string) => void,
  ): Addr<AnyMessage> {
    let wait: Promise<void> | undefined = this.ends.get(entityId)?.then(() => {
      wait = undefined;
      this.waiting--;
    });
    if (wait !== undefined) this.waiting++;
    let drained: AnyActor | undefined;
    const hooks: DurableHooks = {
      [STARTS_AFTER]: () => wait,
      [ON_STARTED]: () => this.states.delete(entityId),
      [ON_DRAINED]: (actor) => drained = actor as AnyActor,
    };
    const addr = kind.start(context, entityId, changed, undefined, hooks, () => this.states.read(entityId));
    const ended = addr.closed.then((end) => {
      // A shutdown that overrules the drain leaves the reason at "stopped", which would hide the loss.
      const { drain, hostReason } = cellOf(addr)!.loop.stop!;
      if (end.reason === "stopped" && !drain && hostReason === "shutdown") end = { ...end, reason: hostReason };
      if (this.#moving?.has(addr) || end.reason === "shutdown") this.states.save(entityId, drained, end);
      // The state may be why it cannot start, and would then block its key for ever.
      else if (this.states.delete(entityId)) kind.logLoss(context, entityId, "its next actor did not start", end.error);
    });
    this.startAfter(entityId, ended);
    return addr;
  }
}
