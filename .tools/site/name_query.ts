/**
 * Finds the public names that a search spells out, such as `retryAt`, `ctx.stopping` or `system.stop()`.
 *
 * @module
 */

import type { ApiName } from "./api_names.ts";

/** A name in a search, and what stands before its dot. */
export interface NameQuery {
  readonly owner: string;
  readonly member: string;
}

/** Returns undefined for a search that is more than one name. */
export function parseNameQuery(text: string): NameQuery | undefined {
  const code = text.replaceAll("`", "").replace(".prototype.", ".").trim();
  const [, owner = "", member] = /^(?:[\w.]*?(\w*)\.)?(\w+)(?:\(.*)?$/.exec(code) ?? [];
  return member === undefined ? undefined : { owner: owner === "ctx" ? "context" : owner.toLowerCase(), member };
}

/** The names that end in the query's member. The owner only sorts them, because a variable may have any name. */
export function findNames(names: readonly ApiName[], { owner, member }: NameQuery): ApiName[] {
  function rankOf({ name }: ApiName): number {
    const itsOwner = name.split(".").at(-2)?.toLowerCase() ?? "";
    if (itsOwner === owner) return 0;
    return itsOwner.includes(owner) ? 1 : 2;
  }
  return names
    .filter(({ name }) => name.split(".").at(-1)!.toLowerCase() === member.toLowerCase())
    .sort((a, b) => rankOf(a) - rankOf(b));
}
