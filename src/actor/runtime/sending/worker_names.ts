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

/** What stands for the id of a local worker, if a part of that id is generated. */
interface Place {
  /** The worker's id without its generated names. */
  readonly givenId: string;
  /** `givenId` and a number; empty until the worker's first pool. */
  name: string;
  /** Orders the places by when they got their name. */
  serial: number;
}

const placesOfActors: WeakMap<Cell, Place> = new WeakMap();
/** A nested pool is known by its first actor, because a program may create that pool again. */
const placesOfPools: WeakMap<Cell, Place> = new WeakMap();
let lastSerial = 0;

/** Names each worker by its id. If a part of the id is generated, the worker's place in its first pool replaces it. */
export function namedWorkers(refs: readonly WorkerRef[]): PoolWorker[] {
  const own = refs.map(placeOf);
  nameDistinctly(own.filter((place) => place !== undefined));
  const counts = new Map<string, number>();
  return refs.map((ref, index) => {
    const name = `${own[index]?.name ?? ref.id} ${ref["~member"] ?? ""}`;
    const namesakes = counts.get(name) ?? 0;
    counts.set(name, namesakes + 1);
    return { name: `${name} ${namesakes}`, ref };
  });
}

/**
 * Gives each new worker the first free number, so that a replacement takes the keys of its predecessor. If two workers
 * from different pools have the same number, the one that got it first counts as new.
 */
function nameDistinctly(inPool: readonly Place[]): void {
  const holders = new Map<string, Place>();
  for (const place of inPool) {
    if (place.serial > (holders.get(place.name)?.serial ?? 0)) holders.set(place.name, place);
  }
  const nextNumbers = new Map<string, number>();
  for (const place of inPool) {
    if (holders.get(place.name) === place) continue;
    let number = nextNumbers.get(place.givenId) ?? 0;
    while (holders.has(`${place.givenId} ${number}`)) number++;
    nextNumbers.set(place.givenId, number);
    place.name = `${place.givenId} ${number}`;
    place.serial = ++lastSerial;
    holders.set(place.name, place);
  }
}

/** Undefined for a worker that is not local, or whose id the program has given in full. */
function placeOf(ref: WorkerRef): Place | undefined {
  const cell = cellOf(ref);
  const first = cell ?? PoolAddr.cellsOf(ref)[0];
  if (first === undefined) return undefined;
  const path = givenPath(first);
  if (path === first.id) return undefined;
  const known = cell === undefined ? placesOfPools : placesOfActors;
  if (!known.has(first)) {
    known.set(first, { givenId: cell === undefined ? `pool of ${path}` : path, name: "", serial: 0 });
  }
  return known.get(first);
}

function givenPath({ parent, options }: Cell): string {
  return `${parent === undefined ? "" : givenPath(parent)}/${options.name ?? options[LABEL] ?? ""}`;
}
