/**
 * The figures of this process in the text format of Prometheus. No label names an actor, a key or an error, so the
 * number of series does not grow with the load.
 * @module
 */

import type { DurableStores } from "../entities/spi.ts";
import { type Clock, type Inspection, type MailboxTotals, StoreFigures } from "../actor/spi.ts";
import type { ClusterNode, NodeStatus } from "../../cluster/mod.ts";
import { type StoreCount, sumOver } from "./durable_view.ts";
import type { History } from "./history.ts";
import { Paced } from "./paced.ts";
import type { Troubles } from "./troubles.ts";

/** The content type of the text. */
export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const STATUSES: readonly NodeStatus[] = ["up", "suspect", "down", "left"];

/** The lasting troubles of each kind: the figure, and the name and help of its metric. */
const TROUBLES_BY_KIND = [
  ["failingWorkflows", "failing_workflow_seconds", "How long one workflow has been seen to keep failing."],
  ["failingDeliveries", "failing_delivery_seconds", "How overdue the oldest failing timer or tell is."],
  ["unservedKinds", "unserved_kinds", "Kinds whose work no node takes."],
  ["overdueKinds", "overdue_kinds", "Kinds that no node hosts, and whose timers are overdue."],
] as const;

/** The lasting troubles of a store: the flag, and the name and help of its metric. */
const TROUBLED_STORES = [
  ["isSilent", "durable_silent_stores", "Stores that do not renew the lease of this process."],
  ["isUnwritable", "durable_unwritable_stores", "Stores that could not write their latest commit."],
  ["isBlocked", "durable_blocked_stores", "Stores that renew the lease, while other statements fail or wait."],
] as const;

/** The figures of each queue, with the name and help of their metrics. */
const QUEUES = [
  ["running", "queue_running_workflows", "Workflows that have a slot of a queue."],
  ["idle", "queue_idle_workflows", "Workflows that have begun, and need no slot now."],
  ["waiting", "queue_waiting_workflows", "Workflows that wait in a queue."],
  ["oldestSeconds", "queue_oldest_age_seconds", "How long the oldest workflow in a queue has waited."],
  ["overrideCount", "queue_overrides", "Overridden limits of a queue, plus its groups that have overrides."],
] as const;

/** The data sources of the metrics. */
export interface PrometheusOptions {
  readonly inspection: Inspection;
  readonly troubles: Troubles;
  readonly history: History;
  readonly stores: DurableStores;
  /** How many troubles of each kind the stores have had. */
  readonly storeTroubles: ReadonlyMap<string, number>;
  readonly node: ClusterNode | undefined;
  readonly clock: Clock;
}

/** A value, and the labels that go with it as text. */
type Series = readonly [labels: string, value: number];

/** Renders the response of `/metrics`. */
export class PrometheusText {
  readonly #options: PrometheusOptions;
  // Cached, because computing the totals visits every actor.
  readonly #mailboxes: Paced<MailboxTotals>;

  constructor(options: PrometheusOptions) {
    this.#options = options;
    this.#mailboxes = new Paced(options.clock, () => options.inspection.mailboxes());
  }

  /** The text as it is now. */
  async make(): Promise<string> {
    const figures = new StoreFigures(this.#options.stores.views);
    const stored = await Promise.all([
      ...QUEUES.map(async ([figure, name, help]) => metric(name, help, by("kind", await figures.ofQueues(figure)))),
      ...(["last", "next"] as const).map((run) => scheduleMetric(figures, run)),
      ...TROUBLES_BY_KIND.map(async ([figure, name, help]) => {
        return metric(name, help, by("kind", await figures.ofTroubles(figure)));
      }),
    ]);
    return [...this.#actors(), ...this.#cluster(), ...this.#durable(figures), ...this.#gateway(), ...stored].join("");
  }

  *#actors(): Iterable<string> {
    const { inspection, troubles, history, stores } = this.#options;
    const { queued, full, waiting } = this.#mailboxes.value;
    yield metric("actors", "Actors that are alive.", inspection.living);
    yield metric("turns_total", "Messages, ticks, stream items, starts and ends that were handled.", inspection.turns);
    yield metric("queued_messages", "Messages in all mailboxes.", queued);
    yield metric("full_mailboxes", "Mailboxes that are full.", full);
    yield metric("waiting_senders", "Senders that wait for room in a mailbox.", waiting);
    yield metric("failures_total", "Failures of actors.", troubles.failures.total);
    yield metric("restarts_total", "Restarts of actors.", troubles.restarts);
    yield metric(
      "dead_letters_total",
      "Messages that were not fully handled.",
      troubles.deadLetters.total,
    );
    const lags = history.samples.slice(-60).map(({ lagMs }) => lagMs);
    if (lags.length === 0) lags.push(...stores.views.map((view) => view.eventLoopDelayMs));
    if (lags.length === 0) return;
    const seconds = Math.round(Math.max(...lags)) / 1_000;
    yield metric("event_loop_lag_max_seconds", "The longest delay of a timer in the last minute.", seconds);
  }

  *#cluster(): Iterable<string> {
    const members = this.#options.node?.members;
    if (members === undefined) return;
    const counts = STATUSES.map((status) => [status, members.filter((one) => one.status === status).length] as const);
    yield metric("cluster_members", "Members, as this node sees them.", by("status", counts));
  }

  *#gateway(): Iterable<string> {
    const load = this.#options.stores.gatewayLoad;
    if (load === undefined) return;
    const series = by("type", [["socket", load.sockets], ["request", load.requests]]);
    yield metric("gateway_connections", "Open sockets and HTTP requests of the gateway.", series);
  }

  *#durable(figures: StoreFigures): Iterable<string> {
    const { stores: { views }, storeTroubles } = this.#options;
    if (views.length === 0) return;
    const sum = (figure: StoreCount) => sumOver(views, figure);
    const workflows = (figure: "held" | "unfinished" | "waiting" | "parked") => by("kind", figures.ofKinds(figure));
    yield metric("durable_actors", "Durable actors in memory.", by("kind", figures.ofKinds("loaded")));
    yield metric("durable_shards", "Shards of durable actors and workflows that this node has.", sum("shardCount"));
    yield metric("durable_stuck_shards", "Shards that cannot move because of running steps.", sum("stuckShards"));
    yield metric("durable_commits_total", "Commits that the store has confirmed.", sum("commits"));
    yield metric("durable_turns_total", "Turns that were stored.", sum("turns"));
    yield metric("durable_waiting_turns", "Turns that wait to be stored.", sum("waiting"));
    yield metric("durable_recoveries", "Actors that are being loaded, or wait for that.", sum("recoveries"));
    yield metric("durable_deliveries", "Tells and due timers that are in flight or await a retry.", sum("deliveries"));
    yield metric("durable_waiting_calls", "Calls to workflows that wait to be sent.", sum("waitingCalls"));
    yield metric("durable_refused_calls_total", "Calls that were refused because of overload.", sum("refusedCalls"));
    yield metric("durable_troubles_total", "Events of entities that report a fault.", by("event", storeTroubles));
    yield metric("aborted_steps_total", "Steps that were aborted, and run again.", sum("abortedSteps"));
    yield metric("lent_shards_total", "Shards that were lent to a worker with room.", sum("lentShards"));
    yield metric("held_workflows", "Workflows that wait for new code or a person.", workflows("held"));
    yield metric("unfinished_workflows", "Workflows that have started and not ended.", workflows("unfinished"));
    yield metric("backlog_workflows", "Workflows that only wait for a slot or a retry.", workflows("waiting"));
    yield metric("parked_workflows", "Workflows that have left memory because many wait.", workflows("parked"));
    yield metric("ended_workflows_total", "Workflows that have ended.", endsOf(figures.kinds));
    const lags = by("projection", figures.ofProjections());
    yield metric("projection_lag_seconds", "The age of the oldest event that waits.", lags);
    for (const [flag, name, help] of TROUBLED_STORES) yield metric(name, help, figures.troubled(flag));
  }
}

/** One series per kind and cause. Each exists from the start, so that the first failure shows as an increase. */
function endsOf(kinds: StoreFigures["kinds"]): Series[] {
  const series = new Map<string, number>();
  for (const { name, ended = {} } of kinds) {
    for (const [cause, count] of Object.entries(ended)) {
      const labels = `{kind=${quoted(name)},cause="${cause}"}`;
      series.set(labels, (series.get(labels) ?? 0) + count);
    }
  }
  return [...series];
}

/** One metric: a counter where its name ends with `_total`, otherwise a gauge. */
function metric(name: string, help: string, values: number | readonly Series[]): string {
  const series = typeof values === "number" ? [["", values]] : values;
  if (series.length === 0) return "";
  return `# HELP cinema_${name} ${help}\n# TYPE cinema_${name} ${name.endsWith("_total") ? "counter" : "gauge"}\n` +
    series.map(([labels, value]) => `cinema_${name}${labels} ${value}\n`).join("");
}

async function scheduleMetric(figures: StoreFigures, run: "last" | "next"): Promise<string> {
  const series = (await figures.ofSchedules(run)).map(([kind, name, seconds]): Series => {
    return [`{kind=${quoted(kind)},schedule=${quoted(name)}}`, seconds];
  });
  return metric(`schedule_${run}_run_timestamp_seconds`, `The scheduled time of the ${run} run.`, series);
}

/** One series per name. The names must differ, because Prometheus rejects duplicates. */
function by(label: string, values: Iterable<readonly [name: string, value: number]>): Series[] {
  return Array.from(values, ([name, value]) => [`{${label}=${quoted(name)}}`, value]);
}

function quoted(value: string): string {
  return `"${value.replaceAll(/[\\"]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}
