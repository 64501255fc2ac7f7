/**
 * Implements `Entities.running` and `Entities.locate`: checks their arguments, and reads the keys of this process
 * unless the kind is sharded.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { checkNumber } from "../../base/options/check_number.ts";
import { refuseUnknown } from "../../base/options/check_options.ts";
import { checkKey, checkKindName, isWorkflow, type Kind, shown } from "../../keyed/kind.ts";
import { KNOWN_OPTIONS } from "../../keyed/known_options.ts";
import type { RunningKey, RunningKeySource } from "../../keyed/router.ts";
import { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { LoadedActors } from "../../keyed/actors/loaded_actors.ts";
import { loadedKeys } from "../../keyed/actors/loaded_keys.ts";
import { durableKindError, entitiesClosedError, unhostedKindError } from "../../keyed/running_errors.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { KeyedCore, KeysOptions } from "./core.ts";

export async function* listRunning(
  core: KeyedCore,
  kind: Kind,
  options: KeysOptions & SendOptions,
): AsyncIterableIterator<RunningKey> {
  refuseUnknown(KNOWN_OPTIONS.running, options);
  const { prefix = "", after, limit = Infinity, signal } = options;
  for (const [name, value] of Object.entries({ prefix, after })) {
    if (value === undefined || typeof value === "string") continue;
    throw new TypeError(`Cannot use ${shown(value)} as ${name}: it must be a string`);
  }
  const range = { prefix, after, limit: checkNumber("limit", limit, { orInfinity: true }) };
  for await (const running of checkedKeySource(core, kind, options).list(kind.name, range, options)) {
    yield running;
    signal?.throwIfAborted();
  }
}

export async function findRunning(
  core: KeyedCore,
  kind: Kind,
  key: string,
  options: SendOptions,
): Promise<RunningKey | undefined> {
  refuseUnknown(KNOWN_OPTIONS.locate, options);
  checkKey(key);
  return await checkedKeySource(core, kind, options).find(kind.name, key, options);
}

/**
 * Validates the arguments that `running` and `locate` share, and returns the source of the keys. Like messages, both
 * methods still work while the entities close.
 */
function checkedKeySource(core: KeyedCore, kind: Kind, { timeout = 0, signal }: SendOptions): RunningKeySource {
  const name = checkKindName(kind.name);
  checkNumber("timeout", timeout, { orInfinity: true });
  signal?.throwIfAborted();
  const hosted = core.hosted.get(name);
  if (isWorkflow(kind) || (hosted !== undefined && !(hosted instanceof InMemoryKind))) throw durableKindError(name);
  if (!core.reaches(name)) throw unhostedKindError(name);
  return core.home.running ?? localSource(core);
}

/** Returns the source of running keys for a process that runs all actors of its kinds itself. */
function localSource({ home, system }: KeyedCore): RunningKeySource {
  const openActorsOf = (kind: string): readonly LoadedActors[] => {
    const all = home.inMemoryActors(kind)!;
    if (all.some(({ isClosed }) => isClosed)) throw entitiesClosedError(kind);
    return all;
  };
  return {
    async *list(kind, range): AsyncIterable<RunningKey> {
      for await (const key of loadedKeys(() => openActorsOf(kind), range, system.clock)) yield { key, node: undefined };
      // Throw if the entities have closed meanwhile: that ends actors, so the listing may be incomplete.
      openActorsOf(kind);
    },
    find(kind, key): Promise<RunningKey | undefined> {
      const isRunning = openActorsOf(kind).some((actors) => actors.holds(entityIdOf(kind, key)));
      return Promise.resolve(isRunning ? { key, node: undefined } : undefined);
    },
  };
}
