/**
 * In-memory actors addressed by key. They lose their state when they are unloaded.
 * @module
 */

import type { Actor } from "../../actor.ts";
import type { Addr } from "../../addr.ts";
import type { Clock } from "../../clock.ts";
import { AFTER_TURN, type DurableHooks, IS_RESENT_TO, LABEL, STARTS_AFTER } from "../../internal/life/durable_hooks.ts";
import { classNameOf } from "../../internal/life/incarnation.ts";
import { cellOf } from "../../internal/sending/sending.ts";
import { waitAtMost } from "../../internal/waiting/delay.ts";
import type { AnyMessage } from "../../message.ts";
import type { SpawnOptions } from "../../options.ts";
import { checkIdleTimeout } from "../actor/hosted_kind.ts";
import { checkKey } from "../common/kind.ts";
import { IDLE_TIMEOUT_MS } from "../common/limits.ts";
import { keyOf } from "../store/turn.ts";
import type { HomeContext } from "./entities_home.ts";

/**
 * How long a new actor waits for the end of its idle predecessor. This is far below the timeout of an ask, because the
 * predecessor's `stopped` hook may be waiting for the sender.
 */
const PREDECESSOR_WAIT_MS = 1_000;

/**
 * Options for {@linkcode Entities.hostInMemory}.
 *
 * @typeParam M The messages.
 */
export interface InMemoryOptions<in M extends AnyMessage> extends Omit<SpawnOptions<M>, "name"> {
  /**
   * The time without a message after which an actor stops and loses its state, in milliseconds. Must be > 0; `Infinity`
   * keeps actors running.
   *
   * @default {120_000}
   */
  readonly idleTimeout?: number;
  /**
   * The keys of cluster singletons, such as a scheduler or a poller. Each always runs on one of the nodes that host the
   * kind. If that node stops, another one starts the actor. Only a store keeps the old and the new instance from
   * overlapping when a node joins or leaves. Pass the same keys on every host: a singleton runs only if the node that
   * owns its key lists it.
   *
   * @default {[]}
   */
  readonly always?: readonly string[];
}

/** Any actor, whatever messages it takes. */
export type AnyActor = Actor<AnyMessage>;

/** A kind of in-memory actors that this process hosts: ordinary actors that are addressed by key. */
export class InMemoryKind {
  readonly name: string;
  /** The keys whose actors always run. */
  readonly always: readonly string[];
  /** How many of its actors run here. */
  loaded = 0;
  readonly #make: (key: string) => AnyActor;
  readonly #options: SpawnOptions<AnyMessage>;
  #className = "Actor";

  constructor(
    name: string,
    make: (key: string) => AnyActor,
    { always = [], idleTimeout = IDLE_TIMEOUT_MS, ...options }: InMemoryOptions<AnyMessage>,
  ) {
    this.name = name;
    this.always = always.map(checkKey);
    this.#make = make;
    this.#options = { ...options, idleTimeout: checkIdleTimeout(name, idleTimeout) };
  }

  /** The class name of its actors, known once the first one is created. */
  get className(): string {
    return this.#className;
  }

  /**
   * Starts the actor of an entity id. `previous` is the last actor with that id, if that is still stopping. All actors
   * share `changed`, and the caller counts their ends: closures and a promise would add a third to an actor's memory.
   */
  start(
    { system, clock }: HomeContext,
    entityId: string,
    changed: (entityId: string) => void,
    previous?: Addr<AnyMessage>,
  ): Addr<AnyMessage> {
    const key = keyOf(entityId);
    const options: SpawnOptions<AnyMessage> & DurableHooks = {
      [LABEL]: entityId,
      [IS_RESENT_TO]: true,
      [AFTER_TURN]: changed,
      ...this.#options,
      ...this.always.includes(key) ? { idleTimeout: Infinity } : {},
      ...previous && startAfter(previous, clock),
    };
    // The signature of `hostInMemory` has checked the handlers.
    const addr: Addr<AnyMessage> = system.spawn<AnyMessage>(this.#create.bind(this, key) as never, options);
    this.loaded++;
    return addr;
  }

  #create(key: string): AnyActor {
    const actor = this.#make(key);
    this.#className = classNameOf(actor.constructor);
    return actor;
  }
}

/**
 * Returns the option that lets an idle actor save its state before its successor starts. There is no wait after an
 * actor that stops itself or fails: its successor may do the same, and would drop the messages that came meanwhile.
 */
function startAfter(previous: Addr<AnyMessage>, clock: Clock): DurableHooks {
  if (!cellOf(previous)!.loop.stop?.wasIdle) return {};
  let wait: Promise<void> | undefined = waitAtMost(clock, PREDECESSOR_WAIT_MS, previous.closed).then(() => {
    wait = undefined;
  });
  return { [STARTS_AFTER]: () => wait };
}
