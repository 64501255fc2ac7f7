/**
 * Warns of a call whose kind is not the declaration that was hosted, so that other code runs than the caller expects.
 * @module
 */

import { warn } from "../../log.ts";
import { isDeclaredAfter } from "../common/declarations.ts";
import type { Kind } from "../common/kind.ts";
import type { Generation } from "./generation.ts";

/** Warns when the owner of a generation calls a kind through another declaration than the one that it has hosted. */
export class DeclaredTwice {
  readonly #own: Generation;
  /** The code of the workflows that were declared with it, by name. */
  readonly #codes: Map<string, unknown> = new Map();

  constructor(own: Generation) {
    this.#own = own;
  }

  hosted({ name, code }: Kind & { code?: unknown }): void {
    if (code !== undefined) this.#codes.set(name, code);
  }

  check(kind: Kind): void {
    if (this.#own.isReplaced) return;
    this.#warnOfOldCode(kind);
    this.#warnOfOtherCode(kind);
  }

  /** Entities that a program keeps through a hot reload, as on `globalThis`, are called with kinds that are newer. */
  #warnOfOldCode(kind: Kind): void {
    if (!isDeclaredAfter(kind, this.#own.hostedAfter.get(kind.name) ?? Infinity)) return;
    this.#own.hostedAfter.delete(kind.name);
    this.#codes.delete(kind.name);
    warn(
      "stale-code",
      kind.name,
      `The kind "${kind.name}" was declared again after it was hosted, and the earlier code still runs. For hot ` +
        "reload, call Entities.open() and host() each time that their module runs, and do not keep the entities on " +
        "globalThis. Otherwise import the declaration that was hosted",
    );
  }

  /** A copied declaration may have kept the name of the original. */
  #warnOfOtherCode({ name, code }: Kind & { code?: unknown }): void {
    if (code === undefined || code === (this.#codes.get(name) ?? code)) return;
    this.#codes.delete(name);
    warn(
      "duplicate-kind",
      name,
      `Two workflows with different code have the name "${name}", and the one that is hosted runs for both. ` +
        "Give each a name of its own",
    );
  }
}
