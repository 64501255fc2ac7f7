/**
 * What an observer without `data` and `control` shows of workflows and durable actors: counts, but no keys or errors.
 * The node that serves a request applies this, so the options of the other nodes do not matter.
 * @module
 */

import type { ObserverState } from "../state.ts";
import type { ProjectionRow, TroubleGroup, TroublesDocument } from "./documents.ts";

const NOT_SHOWN = "To see their keys and errors, pass data: true or control: true to observer()";

/** `troubles.json` with one group for each source and kind. */
export function troublesWithoutKeys(troubles: TroublesDocument): TroublesDocument {
  return { ...troubles, groups: countsOf(troubles.groups), recentFailures: countsOf(troubles.recentFailures) };
}

/** A row of `projections.json`. */
export function projectionWithoutKeys(projection: ProjectionRow): ProjectionRow {
  const stuck = projection.stuck.map(({ source, kind, tries }) => ({ source, kind, key: "", tries, error: NOT_SHOWN }));
  return { ...projection, stuck };
}

/** The JSON of a state, of this node or another. */
export function stateWithoutKeys(json: string): string {
  if (!json.includes('"durable":')) return json;
  const state: ObserverState = JSON.parse(json);
  if (state.durable === undefined) return json;
  const { workflows, workflowsOmitted, projections, troubles } = state.durable;
  const durable = {
    ...state.durable,
    workflows: [],
    workflowsOmitted: workflows.length + workflowsOmitted,
    projections: projections.map((one) => ({ ...one, failing: one.failing && { ...one.failing, error: NOT_SHOWN } })),
    troubles: troubles.map((one) => isAboutStore(one) ? one : { ...one, about: "", error: NOT_SHOWN }),
  };
  return JSON.stringify({ ...state, durable } satisfies ObserverState);
}

function isAboutStore({ kind, about }: { readonly kind: string; readonly about: string }): boolean {
  return about === "" || kind === "shard-lost";
}

function countsOf(groups: readonly TroubleGroup[]): TroubleGroup[] {
  return Array.from(Map.groupBy(groups, ({ source, kind }) => `${source} ${kind}`).values(), (alike) => {
    const { source, kind, error } = alike[0]!;
    const count = alike.reduce((sum, { count }) => sum + count, 0);
    // The error of an unhosted kind is Cinema's own advice.
    return { source, kind, error: source === "unhosted" ? error : NOT_SHOWN, count, some: [] };
  });
}
