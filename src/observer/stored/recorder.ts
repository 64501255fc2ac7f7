/**
 * Reports the actions that need the option `admin` as `"repaired"` events.
 * @module
 */

import { MessageError } from "../../../mod.ts";
import type { ReachedKind } from "./inventory.ts";

type Details = Readonly<Record<string, string | number>>;

interface Recorder {
  done(more?: Details): void;
  /** Throws the error again. */
  failed(this: void, error: unknown): never;
}

/** Whether the call that has failed with this error may still take effect. */
export function mayTakeEffect(error: unknown): boolean {
  return error instanceof MessageError && error.outcome === "unknown";
}

/** Reports an action for the audit trail: when it is done, and also when it has failed but may still take effect. */
export function recorder(kind: ReachedKind, action: string, key: string, details: Details): Recorder {
  const done = (more?: Details) =>
    kind.view.report({ kind: "repaired", action, entity: kind.name, key, details: { ...details, ...more } });
  return {
    done,
    failed(error) {
      if (mayTakeEffect(error)) done({ outcome: "unknown" });
      throw error;
    },
  };
}
