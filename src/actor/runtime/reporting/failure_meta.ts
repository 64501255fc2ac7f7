/**
 * Remembers the meta of failed calls for the log, which gets a failure much later, with only its actor and its error.
 * @module
 */

import { FAILED_ACTORS_MAX } from "../../../base/limits.ts";
import type { LogRecord } from "../../../base/log_record.ts";
import { causeChainOf } from "../../../base/waiting/aborts.ts";
import type { CarriedMeta } from "../../meta.ts";

/** The failures with one error, by the actor's id. Calls share an error if they await the same promise. */
type FailuresByActor = Map<string, { readonly error: unknown; readonly meta: CarriedMeta | undefined }>;

const ofObjects: WeakMap<object, FailuresByActor> = /* @__PURE__ */ new WeakMap();
/** No weak map can hold a thrown primitive, so all of them share this one. */
const ofPrimitives: FailuresByActor = /* @__PURE__ */ new Map();

/** Notes that a call with this meta has failed in an actor. */
export function noteFailure(actorId: string, error: unknown, meta: CarriedMeta | undefined): void {
  let failures = ofPrimitives;
  if (typeof error === "object" && error !== null) {
    failures = ofObjects.get(error) ?? new Map();
    ofObjects.set(error, failures);
  }
  failures.delete(actorId);
  failures.set(actorId, { error, meta });
  if (failures.size > FAILED_ACTORS_MAX) failures.delete(failures.keys().next().value!);
}

/** The meta of the latest call that has failed in the record's actor with its error, or with a cause of that. */
export function metaOfFailure({ subject, error }: LogRecord): CarriedMeta | undefined {
  const chain = causeChainOf(error);
  for (const cause of chain) {
    const failures = ofObjects.get(cause);
    if (failures === undefined) continue;
    // A supervisor may report the failure of its child.
    return (failures.get(subject) ?? (failures.size === 1 ? failures.values().next().value : undefined))?.meta;
  }
  const failure = ofPrimitives.get(subject);
  const thrown = chain.length === 0 ? error : (chain.at(-1) as Error).cause;
  return thrown !== undefined && failure?.error === thrown ? failure.meta : undefined;
}
