/**
 * What a query asks the owner of each shard. It needs no declaration of the index, so any node can ask.
 * @module
 */

import type { Operation } from "../host/routes.ts";
import type { Span } from "../store/rows.ts";

/** Reads or counts a span of an index. */
export interface IndexRead {
  readonly name: "index.read" | "index.count";
  readonly index: string;
  readonly span: Span;
  /** How long the owner may wait for its build. */
  readonly waitMs: number;
}

/** The versions of a kind at which, as far as one node knows, an index has the same entries. */
export interface IndexVersions {
  /** How many migrations the node has. */
  readonly version: number;
  /** See `HostedKind.unchangedSince`. Earlier releases neither send nor read it. */
  readonly since?: number;
}

/** The part that one shard has of a complete index. */
export interface IndexPart extends IndexVersions {
  readonly is: "complete";
  readonly fields: readonly string[];
  /** See `StampedIndex.types`. */
  readonly types: readonly string[];
  readonly entries: readonly string[];
  readonly count: number;
}

/** The answer of an owner. Waiting does not help an index that is `blocked`. */
export type IndexAnswer =
  | IndexPart
  | { readonly is: "building"; readonly done: number }
  | { readonly is: "undeclared"; readonly names: readonly string[] }
  | { readonly is: "blocked" | "unavailable"; readonly why: string };

/** Whether an operation is that of a query. */
export function isIndexRead(operation: Operation): operation is IndexRead {
  return operation.name === "index.read" || operation.name === "index.count";
}
