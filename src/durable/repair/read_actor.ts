/**
 * A dry run of loading an actor, which runs no handler and writes nothing.
 * @module
 */

import type { HostedKind } from "../actor/hosted_kind.ts";
import { recover } from "../actor/recovery.ts";
import { HeldBy } from "../../keyed/errors.ts";
import type { Loaded, ShardStore } from "../../store/store.ts";
import { describeWithCauses } from "./causes.ts";

/** The result of reading a stored actor with the current code. */
export interface ActorReadResult {
  readonly loaded: Loaded;
  /** Undefined if the actor has no stored state, or the state is unreadable. */
  readonly state: object | undefined;
  /** The sequence number of the last event. If the state is unreadable, only the first page of events counts. */
  readonly seq: number;
  /** The error that would prevent the actor from loading, if any. */
  readonly error: string | undefined;
  /** Problems that would be reported but not prevent loading, such as a field that seems to be renamed. */
  readonly warnings: readonly string[];
}

/** Reads a stored actor. Unreadable data is reported in the result, so this rejects only if the store fails. */
export async function readActor(kind: HostedKind, entityId: string, store: ShardStore): Promise<ActorReadResult> {
  const loaded = await store.load(entityId);
  const warnings: string[] = [];
  const unreadable = (_: string, what: string, error: unknown) =>
    warnings.push(describeWithCauses(new HeldBy(what, error)));
  let recovered;
  try {
    recovered = await recover(kind, entityId, loaded, { store, unreadable });
  } catch (error) {
    if (!(error instanceof HeldBy)) throw error;
    const seq = (loaded.events.at(-1) ?? loaded.snapshot ?? loaded.state)?.seq ?? 0;
    return { loaded, state: undefined, seq, error: describeWithCauses(error), warnings };
  }
  const read = { loaded, state: recovered.stored?.state, seq: recovered.seq, warnings };
  try {
    kind.messages.readTimers(loaded.timers);
    return { ...read, error: undefined };
  } catch (cause) {
    return { ...read, error: describeWithCauses(new HeldBy("its timers", cause)) };
  }
}
