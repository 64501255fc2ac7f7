/**
 * Warns when a call uses a different declaration of a kind than the hosted one, so that unexpected code would run.
 * @module
 */

import { warn } from "../../base/log.ts";
import { isDeclaredAfter } from "../../keyed/declarations.ts";
import type { Kind } from "../../keyed/kind.ts";
import type { Generation } from "./generation.ts";

/** Warns when a program calls a kind through a different declaration than the one that it has hosted. */
export class DuplicateDeclarationCheck {
  readonly #ownGeneration: Generation;
  /** The function of each hosted workflow whose declaration includes its code, by kind name. */
  readonly #hostedCodeByKind: Map<string, unknown> = new Map();

  constructor(own: Generation) {
    this.#ownGeneration = own;
  }

  hosted({ name, code }: Kind & { code?: unknown }): void {
    if (code !== undefined) this.#hostedCodeByKind.set(name, code);
  }

  check(kind: Kind): void {
    if (this.#ownGeneration.isReplaced) return;
    this.#warnOfOldCode(kind);
    this.#warnOfOtherCode(kind);
  }

  /** Detects entities that were kept across a hot reload, as on `globalThis`: their callers use newer declarations. */
  #warnOfOldCode(kind: Kind): void {
    if (!isDeclaredAfter(kind, this.#ownGeneration.hostedAfter.get(kind.name) ?? Infinity)) return;
    this.#ownGeneration.hostedAfter.delete(kind.name);
    this.#hostedCodeByKind.delete(kind.name);
    warn(
      "stale-code",
      kind.name,
      `The kind "${kind.name}" was declared again after it was hosted, and the earlier code still runs. For hot ` +
        "reload, call Entities.open() and host() each time that their module runs, and do not keep the entities on " +
        "globalThis. Otherwise import the declaration that was hosted",
    );
  }

  /** Detects two workflows with the same name, as when a declaration was copied and not renamed. */
  #warnOfOtherCode({ name, code }: Kind & { code?: unknown }): void {
    if (code === undefined || code === (this.#hostedCodeByKind.get(name) ?? code)) return;
    this.#hostedCodeByKind.delete(name);
    warn(
      "duplicate-kind",
      name,
      `Two workflows with different code have the name "${name}", and the one that is hosted runs for both. ` +
        "Give each a name of its own",
    );
  }
}
