/**
 * What the holder of an address may call. Only the actor's own node or server knows that.
 * @module
 */

import type { ActorRef, AnyMessage } from "../../mod.ts";
import { cellOf } from "../../src/actor/spi.ts";
import { codecsOfMethods, CodecTable, type MessageCodecs } from "../codec/protocol.ts";

type Methods = ReadonlyMap<string, MessageCodecs>;

/** The calls of `expose` on one node or server. */
export class Exposures {
  /** By class, or by the address of a single actor. */
  readonly #exposed: WeakMap<object, Methods> = new WeakMap();

  /** See `RemoteServer.expose`. */
  add(actors: object, listOrProtocol: object): void {
    const name = typeof actors === "function" ? actors.name : cellOf(actors as ActorRef<never>)?.addr.id;
    if (name === undefined || listOrProtocol === undefined) {
      throw new TypeError('Cannot expose this: pass a class or a local address, as in expose(Counter, ["add"])');
    }
    const methods = Array.isArray(listOrProtocol) ? codecsOfMethods(listOrProtocol) : CodecTable.of(listOrProtocol);
    for (const { type, isJson } of methods.values()) {
      if (isJson) continue;
      throw new TypeError(`Cannot expose ${name}: "${type}" must use json(), and only its request may have a check`);
    }
    if (!isSame(this.#exposed.get(actors) ?? methods, methods)) {
      throw new TypeError(`Cannot expose ${name} in two ways: list all of its methods in one call`);
    }
    this.#exposed.set(actors, methods);
  }

  /** The methods of a local actor: those of its address, or else of its nearest class that is exposed. */
  of(ref: ActorRef<AnyMessage>): Methods | undefined {
    let methods = this.#exposed.get(ref);
    let type: object | undefined = cellOf(ref)!.loop.actorClass;
    for (; methods === undefined && type; type = Object.getPrototypeOf(type)) methods = this.#exposed.get(type);
    return methods;
  }
}

function isSame(a: Methods, b: Methods): boolean {
  return a.size === b.size && a.values().every(({ type, isChecked }) => b.get(type)?.isChecked === isChecked);
}
