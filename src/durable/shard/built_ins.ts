/**
 * The kinds of durable actors that are built into the library. A process hosts one only once it is needed, so a program
 * that uses none of their features has no further kind, shard or read.
 * @module
 */

import type { Message } from "../../actor/message.ts";
import type { AnyDurable } from "../actor/durable_actor.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import type { RouterContext } from "./entity_router.ts";
import { warn } from "../../base/log.ts";
import { textOf } from "../../base/data/error_text.ts";

/** A built-in actor kind. Any node may run its actors, so their inputs come only from messages and the store. */
export interface BuiltIn {
  /** The stored name, which begins with `cinema.`. */
  readonly name: string;
  /** Creates the kind for one `Entities`. */
  host(context: RouterContext): HostedKind;
}

/**
 * The messages of a built-in actor: one for each handler, with the fields of its first parameter, and its result as the
 * reply. They are stored and sent to other nodes, so neither a handler nor a field may be renamed.
 */
export type MessagesHandledBy<A, K = Exclude<keyof A, keyof AnyDurable>> = K extends keyof A & string
  ? A[K] extends (fields: infer F, ctx: never) => infer R ? { readonly type: K } & F & Message<Awaited<R>> : never
  : never;

/** Returns a built-in kind, or a promise for it while its code has to be loaded. */
export type FindBuiltIn = () => BuiltIn | Promise<BuiltIn>;

/** Hosts built-in kinds: when the program uses their feature, and when the store turns out to have their data. */
export class BuiltIns {
  readonly #all: ReadonlyMap<string, FindBuiltIn>;
  readonly #isNameInUse: (name: string) => boolean;
  readonly #host: (kind: BuiltIn) => void;
  readonly #hosted: Set<string> = new Set();

  /**
   * `all` has every built-in kind, so that a process can take over what another has stored. `isTaken` says whether a
   * kind with the given name is already hosted.
   */
  constructor(
    all: ReadonlyMap<string, FindBuiltIn>,
    isTaken: (name: string) => boolean,
    host: (kind: BuiltIn) => void,
  ) {
    this.#all = all;
    this.#isNameInUse = isTaken;
    this.#host = host;
  }

  /** The names of the built-in kinds that are not hosted yet. */
  get missing(): string[] {
    return [...this.#all.keys()].filter((name) => !this.#isNameInUse(name));
  }

  /** Whether `name` is a hosted built-in kind. */
  has(name: string): boolean {
    return this.#hosted.has(name);
  }

  /**
   * Hosts a built-in kind, unless it is already hosted. That takes a moment if its code has to be loaded first.
   *
   * @throws {TypeError} If the program has a kind of that name.
   */
  need(name: string): void {
    if (this.#hosted.has(name)) return;
    if (this.#isNameInUse(name)) {
      throw new TypeError(`Cannot host the built-in kind "${name}": your program uses that name; rename your kind`);
    }
    this.found(name);
  }

  /**
   * Called when the store has a shard, a tell or a timer of an unhosted kind. Hosts the kind if it is built in. Returns
   * a promise if its code has to be loaded first.
   */
  found(name: string): Promise<void> | undefined {
    const kind = this.#isNameInUse(name) ? undefined : this.#all.get(name)?.();
    if (kind === undefined) return undefined;
    if (kind instanceof Promise) {
      const hosted = kind.then(() => this.found(name));
      hosted.catch((error) => warn("entities.warning", name, `Cannot load the kind "${name}": ${textOf(error)}`));
      return hosted;
    }
    this.#host(kind);
    this.#hosted.add(name);
    return undefined;
  }
}
