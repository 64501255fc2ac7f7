/**
 * The metrics of a process's stores, each with its names in Prometheus and in OpenTelemetry. The names lack their
 * prefixes, `cinema_` and `cinema.`.
 * @module
 */

import type { Series, StoreFigures } from "./store_figures.ts";

type AllSeries = Iterable<Series> | Promise<Iterable<Series>>;

/** A metric that both Prometheus and OpenTelemetry have. */
export interface StoreMetric {
  /** A `"total"` only grows. A backend may add up the series of a `"count"`, but not those of a `"gauge"`. */
  readonly type: "total" | "count" | "gauge";
  readonly labels: readonly { readonly prometheus: string; readonly telemetry: string }[];
  readonly prometheus: string;
  readonly telemetry: string;
  readonly unit: string;
  readonly description: string;
  /** The method that `read` calls. */
  readonly reader: keyof StoreFigures;
  readonly read: (figures: StoreFigures) => AllSeries;
}

/** A metric in the table. `figure` is the argument for the method of {@linkcode StoreFigures} that reads it. */
type Row<Figure> = readonly [figure: Figure, prometheus: string, telemetry: string, unit: string, description: string];

const KIND = { prometheus: "kind", telemetry: "durable.kind" };
const WORKFLOW = { prometheus: "kind", telemetry: "workflow.name" };
const SCHEDULE = { prometheus: "schedule", telemetry: "schedule.name" };
const PROJECTION = { prometheus: "projection", telemetry: "projection.name" };

/** The table of metrics. */
export const STORE_METRICS: readonly StoreMetric[] = [
  ...group("count", [], "pending", [
    ["waiting", "durable_waiting_turns", "durable.pending_turns", "{turn}", "Turns that wait to be stored"],
    ["recoveries", "durable_recoveries", "durable.pending_recoveries", "{actor}", "Actors that load, or wait to load"],
    ["deliveries", "durable_deliveries", "durable.pending_deliveries", "{delivery}", "Tells and due timers under way"],
    ["waitingCalls", "durable_waiting_calls", "durable.pending_calls", "{call}", "Unsent calls to workflows"],
    ["stuckShards", "durable_stuck_shards", "durable.stuck_shards", "{shard}", "Shards whose move waits for steps"],
  ]),
  ...group("total", [], "total", [
    ["refusedCalls", "durable_refused_calls_total", "durable.refused_calls", "{call}", "Calls refused in an overload"],
    ["abortedSteps", "aborted_steps_total", "workflow.aborted_steps", "{step}", "Aborted steps, which run again"],
    ["lentShards", "lent_shards_total", "workflow.lent_shards", "{shard}", "Shards lent to a worker with room"],
  ]),
  ...group("count", [KIND], "ofKinds", [
    ["loaded", "durable_actors", "durable.actor.count", "{actor}", "Durable actors in memory"],
  ]),
  ...group("count", [WORKFLOW], "ofKinds", [
    ["held", "held_workflows", "workflow.held", "{workflow}", "Workflows that wait for new code or a person"],
    ["unfinished", "unfinished_workflows", "workflow.unfinished", "{workflow}", "Workflows that have not ended"],
    ["waiting", "backlog_workflows", "workflow.backlog", "{workflow}", "Workflows that wait for a slot or a retry"],
    ["parked", "parked_workflows", "workflow.parked", "{workflow}", "Waiting workflows that have left memory"],
  ]),
  ...group("count", [WORKFLOW], "ofQueues", [
    ["running", "queue_running_workflows", "queue.running", "{workflow}", "Workflows that have a slot of a queue"],
    ["idle", "queue_idle_workflows", "queue.idle", "{workflow}", "Workflows that have begun, and need no slot now"],
    ["waiting", "queue_waiting_workflows", "queue.waiting", "{workflow}", "Workflows that wait in a queue"],
    ["overrideCount", "queue_overrides", "queue.overrides", "{override}", "Overridden limits and groups of a queue"],
  ]),
  ...group("gauge", [WORKFLOW], "ofQueues", [
    ["oldestSeconds", "queue_oldest_age_seconds", "queue.oldest_age", "s", "The longest wait in a queue"],
  ]),
  ...group("gauge", [WORKFLOW, SCHEDULE], "ofSchedules", [
    ["last", "schedule_last_run_timestamp_seconds", "schedule.last_run", "s", "The scheduled time of the last run"],
    ["next", "schedule_next_run_timestamp_seconds", "schedule.next_run", "s", "The scheduled time of the next run"],
  ]),
  ...group("count", [], "troubled", [
    ["isSilent", "durable_silent_stores", "durable.silent_stores", "{store}", "Stores that do not renew the lease"],
    ["isUnwritable", "durable_unwritable_stores", "durable.unwritable_stores", "{store}", "Stores that cannot write"],
    ["isBlocked", "durable_blocked_stores", "durable.blocked_stores", "{store}", "Stores whose SQL fails or waits"],
  ]),
  ...group("gauge", [KIND], "ofTroubles", [
    [
      "failingWorkflows",
      "failing_workflow_seconds",
      "durable.failing_workflow_age",
      "s",
      "How long one workflow has kept failing",
    ],
    [
      "failingDeliveries",
      "failing_delivery_seconds",
      "durable.failing_delivery_age",
      "s",
      "How overdue the oldest failing timer or tell is",
    ],
    ["unservedKinds", "unserved_kinds", "durable.unserved_kinds", "{kind}", "Kinds whose work no node takes"],
    ["overdueKinds", "overdue_kinds", "durable.overdue_kinds", "{kind}", "Unhosted kinds whose timers are overdue"],
  ]),
  ...group("gauge", [PROJECTION], "ofProjections", [
    [undefined, "projection_lag_seconds", "projection.lag", "s", "The age of the oldest event that waits"],
  ]),
];

/** Makes the metrics that have their type, their labels and their reader in common. */
function group<R extends keyof StoreFigures>(
  type: StoreMetric["type"],
  labels: StoreMetric["labels"],
  reader: R,
  rows: readonly Row<Parameters<StoreFigures[R]>[0]>[],
): StoreMetric[] {
  return rows.map(([figure, prometheus, telemetry, unit, description]) => {
    const read = (figures: StoreFigures): AllSeries => figures[reader](figure as never);
    return { type, labels, prometheus, telemetry, unit, description, reader, read };
  });
}
