/**
 * The changes that only a running service can make. They are the actions of its observer's route `repair.json`.
 * @module
 */

import type { RepairProgress } from "../../observer/stored/documents.ts";
import { UsageError } from "../errors.ts";
import type { CliTarget, Filter } from "./target.ts";

/** The body of a request to `repair.json`. */
export interface ActionRequest {
  readonly action: string;
  readonly kind: string;
  readonly [field: string]: unknown;
}

/** Performs the actions of an observer. */
export interface ServiceControl {
  /** Throws unless the observer has this option. `what` completes "Cannot …" in the error. */
  demand(right: "admin" | "control", what: string): Promise<void>;
  /** Throws if the action changes nothing. */
  perform(request: ActionRequest): Promise<RepairProgress>;
  /** Like `perform`, but resolves with `false` if the target was in that state already. */
  ensure(request: ActionRequest): Promise<boolean>;
  /** Repairs the workflows that match, unless there are more than `count`. The last line has `isOver`. */
  performOnAll(request: ActionRequest, filter: Filter, count: number): AsyncIterable<RepairProgress>;
}

/** Throws unless the target is a service. `what` completes "Only a running service can …" in the error. */
export function controlOf({ control }: CliTarget, what: string): ServiceControl {
  if (control !== undefined) return control;
  throw new UsageError(`Only a running service can ${what}: use --service with the URL of its observer`);
}
