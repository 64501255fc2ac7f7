/**
 * The names by which a pool that routes by key knows its workers. A key stays with its worker as long as the name does,
 * so a name must not depend on a generated id, which differs in each run.
 * @module
 */

import type { ActorRef } from "../../addr.ts";
import type { AnyMessage } from "../../message.ts";
import type { Cell } from "../life/cell.ts";
import { LABEL } from "../life/durable_hooks.ts";
import type { Loaded } from "../running/load.ts";
import { PoolAddr, type PoolWorker } from "./pool_addr.ts";
import { cellOf } from "./sending.ts";

type WorkerRef = ActorRef<AnyMessage> & Partial<Loaded>;

/** The names of the local workers that have a generated id. Each got its name in its first pool. */
const namesByPlace: WeakMap<WorkerRef, string> = new WeakMap();

/** Names each worker by its id. If a part of the id is generated, the worker's place in its first pool replaces it. */
export function namedWorkers(refs: readonly WorkerRef[]): PoolWorker[] {
  assignPlaces(refs);
  const counts = new Map<string, number>();
  return refs.map((ref) => {
    const name = `${namesByPlace.get(ref) ?? ref.id} ${ref["~member"] ?? ""}`;
    const namesakes = counts.get(name) ?? 0;
    counts.set(name, namesakes + 1);
    return { name: `${name} ${namesakes}`, ref };
  });
}

/** Gives each new worker the first free place, so that a replacement takes the keys of its predecessor. */
function assignPlaces(refs: readonly WorkerRef[]): void {
  const taken = new Set(refs.map((ref) => namesByPlace.get(ref)));
  const nextPlaces = new Map<string, number>();
  for (const ref of refs) {
    const givenId = namesByPlace.has(ref) ? undefined : withoutGeneratedNames(ref);
    if (givenId === undefined) continue;
    let place = nextPlaces.get(givenId) ?? 0;
    while (taken.has(`${givenId} ${place}`)) place++;
    namesByPlace.set(ref, `${givenId} ${place}`);
    nextPlaces.set(givenId, place + 1);
  }
}

/** The id of a local actor or pool without its generated names; undefined if it has none, or is not local. */
function withoutGeneratedNames(ref: WorkerRef): string | undefined {
  const cell = cellOf(ref);
  const first = cell ?? PoolAddr.cellsOf(ref)[0];
  if (first === undefined) return undefined;
  const path = givenPath(first);
  if (path === first.id) return undefined;
  return cell === undefined ? `pool of ${path}` : path;
}

function givenPath({ parent, options }: Cell): string {
  return `${parent === undefined ? "" : givenPath(parent)}/${options.name ?? options[LABEL] ?? ""}`;
}
