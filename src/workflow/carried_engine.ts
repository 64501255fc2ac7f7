/**
 * How a kind of workflow carries its engine. This module does not load the engine, so every program can import it.
 * @module
 */

import { OnDemand } from "../base/waiting/on_demand.ts";
import type { Kind } from "../keyed/kind.ts";
import type * as engine from "./engine.ts";

export type WorkflowEngine = typeof engine;

/** The key of the engine in a kind. Each copy of the library has its own, because it cannot run another's engine. */
export const ENGINE: unique symbol = Symbol("engine");

/** The engine for a process that has seen no kind of workflow, but is asked about one, or finds a built-in kind. */
export const workflowEngine: OnDemand<WorkflowEngine> = new OnDemand(() => import("./engine.ts"));

/** Returns the engine of a kind of workflow. */
export function engineOf(kind: Kind): WorkflowEngine {
  const found = workflowEngine.loaded ??= (kind as { readonly [ENGINE]?: WorkflowEngine })[ENGINE];
  if (found !== undefined) return found;
  const remedy = "declare it with the workflow() of the copy that has opened the entities";
  throw new TypeError(`Cannot use "${kind.name}", which comes from another copy of Cinema: ${remedy}`);
}
