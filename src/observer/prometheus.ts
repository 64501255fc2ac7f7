/**
 * The figures of this process in the text format of Prometheus. No label names an actor, a key or an error, so the
 * number of series does not grow with the load.
 * @module
 */

import type { DurableStores } from "../entities/spi.ts";
import type { Clock, Inspection, MailboxTotals } from "../actor/spi.ts";
import { type Series, StoreFigures } from "../telemetry/store_figures.ts";
import { STORE_METRICS } from "../telemetry/store_metrics.ts";
import { TOPIC_METRICS } from "../telemetry/topic_metrics.ts";
import type { ClusterNode, NodeStatus } from "../../cluster/mod.ts";
import { type StoreCount, sumOver } from "./durable_view.ts";
import type { History } from "./history.ts";
import { Paced } from "./paced.ts";
import type { Troubles } from "./troubles.ts";

/** The content type of the text. */
export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const STATUSES: readonly NodeStatus[] = ["up", "suspect", "down", "left"];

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
    const inMemory = [...this.#actors(), ...this.#cluster(), ...this.#gateway(), ...this.#topics()];
    return [...inMemory, ...await this.#durable()].join("");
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
    yield metric("dead_letters_total", "Messages that were not fully handled.", troubles.deadLetters.total);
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
    yield metric("cluster_members", "Members, as this node sees them.", counts, ["status"]);
  }

  *#gateway(): Iterable<string> {
    const load = this.#options.stores.gatewayLoad;
    if (load === undefined) return;
    const series = [["socket", load.sockets], ["request", load.requests]] as const;
    yield metric("gateway_connections", "Open sockets and HTTP requests of the gateway.", series, ["type"]);
  }

  *#topics(): Iterable<string> {
    const topics = [...this.#options.stores.topics];
    for (const [figure, name, , , help] of TOPIC_METRICS) {
      yield metric(name, `${help}.`, topics.map(([topic, counts]) => [topic, counts[figure]]), ["topic"]);
    }
  }

  async #durable(): Promise<readonly string[]> {
    const { stores: { views }, storeTroubles } = this.#options;
    if (views.length === 0) return [];
    const figures = new StoreFigures(views);
    const sum = (figure: StoreCount) => sumOver(views, figure);
    const shared = STORE_METRICS.map(async ({ prometheus, description, labels, read }) =>
      metric(prometheus, `${description}.`, await read(figures), labels.map((label) => label.prometheus))
    );
    return [
      metric("durable_shards", "Shards of durable actors and workflows that this node has.", sum("shardCount")),
      metric("durable_commits_total", "Commits that the store has confirmed.", sum("commits")),
      metric("durable_turns_total", "Turns that were stored.", sum("turns")),
      metric("durable_troubles_total", "Events of entities that report a fault.", storeTroubles, ["event"]),
      metric("ended_workflows_total", "Workflows that have ended.", figures.ofEnds(), ["kind", "cause"]),
      ...await Promise.all(shared),
    ];
  }
}

/**
 * One metric: a counter where its name ends with `_total`, otherwise a gauge. The labels of its series must differ,
 * because Prometheus rejects duplicates.
 */
function metric(name: string, help: string, values: number | Iterable<Series>, labels: readonly string[] = []): string {
  const lines = Array.from<Series, string>(typeof values === "number" ? [[values]] : values, (series) => {
    const pairs = labels.map((label, at) => `${label}=${quoted(series[at] as string)}`);
    return `cinema_${name}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${series.at(-1)}\n`;
  });
  if (lines.length === 0) return "";
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return `# HELP cinema_${name} ${help}\n# TYPE cinema_${name} ${type}\n${lines.join("")}`;
}

function quoted(value: string): string {
  return `"${value.replaceAll(/[\\"]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}
