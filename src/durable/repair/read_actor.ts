/**
 * Reads an actor as its next message would, without running a handler and without writing.
 * @module
 */

import type { HostedKind } from "../actor/hosted_kind.ts";
import { recover } from "../actor/recovery.ts";
import { HeldBy } from "../common/errors.ts";
import type { Loaded, ShardStore } from "../store/store.ts";
import { describe } from "../workflow/api/errors.ts";

/** An actor as the code of its kind reads it from the stored rows. */
export interface ReadActor {
  readonly loaded: Loaded;
  /** Undefined if it has no state, or the state cannot be read. */
  readonly state: object | undefined;
  /** The number of its last event; if the state cannot be read, that of the last one on the first page. */
  readonly seq: number;
  /** Why it would be held. */
  readonly error: string | undefined;
  /** What would be reported without holding it, such as a field that seems renamed. */
  readonly warnings: readonly string[];
}

/** Rejects only if the store fails. */
export async function readActor(kind: HostedKind, stream: string, store: ShardStore): Promise<ReadActor> {
  const loaded = await store.load(stream);
  const warnings: string[] = [];
  const unreadable = (_: string, what: string, error: unknown) => warnings.push(describe(new HeldBy(what, error)));
  let recovered;
  try {
    recovered = await recover(kind, stream, loaded, { store, unreadable });
  } catch (error) {
    if (!(error instanceof HeldBy)) throw error;
    const seq = (loaded.events.at(-1) ?? loaded.snapshot ?? loaded.state)?.seq ?? 0;
    return { loaded, state: undefined, seq, error: describe(error), warnings };
  }
  const read = { loaded, state: recovered.stored?.state, seq: recovered.seq, warnings };
  try {
    kind.messages.readTimers(loaded.timers);
    return { ...read, error: undefined };
  } catch (cause) {
    return { ...read, error: describe(new HeldBy("its timers", cause)) };
  }
}
