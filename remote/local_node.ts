/**
 * The identity of this process, and the handlers through which it exposes actors.
 * @module
 */

import type { ActorRef, AnyMessage } from "../mod.ts";
import { refuseUnknown } from "../src/actor/spi.ts";

/**
 * An actor and its public name, for use with a {@linkcode MessageRouter}.
 *
 * @typeParam M The messages that the actor takes.
 */
export interface RemoteHandler<in M extends AnyMessage> {
  /**
   * A marker for the compiler, never present at run time.
   *
   * @ignore
   */
  readonly "~messages"?: ((m: M) => void) | undefined;
  /** The name under which other nodes reach the actor. */
  readonly name: string;
  /** The id of the node that offers it. */
  readonly node: string;
}

/** Implements {@linkcode RemoteHandler}, and keeps the actor's address private to this layer. */
export class LocalHandler {
  readonly #ref: ActorRef<AnyMessage>;
  readonly name: string;
  readonly node: string;

  constructor(ref: ActorRef<AnyMessage>, name: string, node: string) {
    this.#ref = ref;
    this.name = name;
    this.node = node;
  }

  /** The actor behind a handler. */
  static refOf(handler: object): ActorRef<AnyMessage> {
    if (typeof handler === "object" && handler !== null && #ref in handler) return handler.#ref;
    throw new TypeError("The target of a route must be created by LocalNode.handler()");
  }
}

/** The longest name of a node or an actor, in characters: it travels with every message. */
const NAME_MAX = 255;

/**
 * The identity that this process presents to other processes.
 *
 * Use it with a {@linkcode MessageRouter}, or to name a client. To serve an actor, {@linkcode RemoteServer.register} is
 * simpler.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor } from "@cinema/cinema";
 * import { LocalNode } from "@cinema/cinema/remote";
 * import { assertEquals } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * const handler = new LocalNode("node-1").handler(system.spawn(() => new Idle()), { name: "idle" });
 * assertEquals([handler.node, handler.name], ["node-1", "idle"]);
 * ```
 */
export class LocalNode {
  /** The id by which other nodes know this one. */
  readonly id: string;

  /**
   * Creates a node identity.
   *
   * @param id A name that should be unique among the nodes that communicate with each other.
   * @throws {TypeError} If the id is not a well-formed string of 1 to 255 characters.
   */
  constructor(id: string) {
    this.id = checkName("a node", id);
  }

  /**
   * Creates a handler that exposes an actor under `name`. Other nodes can reach the actor only after the handler is
   * added to a router.
   *
   * @param addr The address of a local or remote actor.
   * @param options `name` is the name that clients pass to `remoteAddr`.
   * @returns A handler to pass to {@linkcode MessageRouter.route}.
   * @throws {TypeError} If the name is missing, or is not a well-formed string of 1 to 255 characters.
   */
  handler<M extends AnyMessage>(addr: ActorRef<M>, options: { readonly name: string }): RemoteHandler<M> {
    if (options === undefined || options === null) {
      throw new TypeError('Cannot create a handler without a name: write node.handler(addr, { name: "..." })');
    }
    refuseUnknown({ call: "handler()", names: ["name"] }, options);
    const name = checkName("an actor", options.name);
    return new LocalHandler(addr as unknown as ActorRef<AnyMessage>, name, this.id);
  }
}

/** Returns `name` if it is valid, and throws a `TypeError` otherwise. */
export function checkName(what: string, name: string): string {
  // UTF-8 encodes every lone surrogate as U+FFFD, so different names would collide.
  if (typeof name === "string" && name !== "" && name.length <= NAME_MAX && name.isWellFormed()) return name;
  const text = String(name).slice(0, 64);
  throw new TypeError(
    `Cannot name ${what} "${text}": the name must be a well-formed string of 1 to ${NAME_MAX} characters`,
  );
}
