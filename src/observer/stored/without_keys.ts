/**
 * What an observer without `data` and `control` shows of workflows and durable actors: counts, but no errors, and no
 * keys except in the ids of live actors. The node that serves a request applies this, so the options of the other nodes
 * do not matter.
 * @module
 */

import type { ActorState, CauseState, DurableState, FailureState, ObserverState } from "../state.ts";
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
  if (!json.includes('"durable":') && !json.includes('"isDurable":')) return json;
  const state: ObserverState = JSON.parse(json);
  const screened: ObserverState = {
    ...state,
    actors: state.actors.map(actorWithoutError),
    failures: state.failures.map(failureWithoutError),
    failureCauses: causesWithoutErrors(state.failureCauses),
    ...state.durable && { durable: durableWithoutKeys(state.durable) },
  };
  return JSON.stringify(screened);
}

function actorWithoutError(actor: ActorState): ActorState {
  const lastFailure = actor.lastFailure && failureWithoutError(actor.lastFailure);
  return { ...actor, lastFailure, children: actor.children.map(actorWithoutError) };
}

function failureWithoutError(failure: FailureState): FailureState {
  return failure.isDurable ? { ...failure, error: NOT_SHOWN } : failure;
}

/** The causes of durable actors become one. */
function causesWithoutErrors(causes: readonly CauseState<FailureState>[]): CauseState<FailureState>[] {
  const byCause = Map.groupBy(causes, ({ cause, latest }) => latest.isDurable ? NOT_SHOWN : cause);
  return Array.from(byCause, ([cause, alike]) => ({
    cause,
    count: alike.reduce((sum, { count }) => sum + count, 0),
    firstAt: Math.min(...alike.map(({ firstAt }) => firstAt)),
    latest: failureWithoutError(alike.reduce((a, b) => a.latest.at >= b.latest.at ? a : b).latest),
  }));
}

function durableWithoutKeys(durable: DurableState): DurableState {
  const { workflows, workflowsOmitted, projections, troubles } = durable;
  return {
    ...durable,
    workflows: [],
    workflowsOmitted: workflows.length + workflowsOmitted,
    projections: projections.map((one) => ({ ...one, failing: one.failing && { ...one.failing, error: NOT_SHOWN } })),
    troubles: troubles.map((one) => isAboutStore(one) ? one : { ...one, about: "", error: NOT_SHOWN }),
  };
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
