/**
 * Metrics: a fixed set of instruments, with low-cardinality attributes.
 * @module
 */

import {
  type Counter,
  type Histogram,
  type Meter,
  metrics,
  type Observable,
  type ObservableResult,
  type UpDownCounter,
} from "@opentelemetry/api";
import type { NodeStatus } from "../../cluster/mod.ts";
import type { DurableCounts, MemberView, TopicCounts } from "../actor/spi.ts";
import { type Series, StoreFigures } from "./store_figures.ts";
import { STORE_METRICS, type StoreMetric } from "./store_metrics.ts";
import { TOPIC_METRICS } from "./topic_metrics.ts";
import type { Guard } from "./guard.ts";
import { Labels, nameText } from "./labels.ts";

/** Actor classes, or topics, with their own series. The rest share `"other"`, because every series has a cost. */
const CLASSES_MAX = 100;

/** Histogram buckets from 0.1 ms (a busy mailbox) to 10 s (by which asks have timed out). */
const SECONDS = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];

/** Histogram buckets from one turn to the largest commit. */
const TURNS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000];

/** Every status is reported, so that one without members drops to 0. */
const STATUSES: readonly NodeStatus[] = ["up", "suspect", "down", "left"];

/** The instrument for each type of a store's metric. */
const INSTRUMENTS = {
  total: "createObservableCounter",
  count: "createObservableUpDownCounter",
  gauge: "createObservableGauge",
} as const;

/**
 * In the metrics of these readers, a name that is gone gets 0, because an SDK may repeat its last value. A deleted
 * schedule gets none, because an alert would take that time for a schedule that has fallen behind.
 */
const ZEROED_READERS: ReadonlySet<StoreMetric["reader"]> = new Set(["ofQueues", "ofTroubles", "ofProjections"]);

/** How a handler ended. */
export type HandlingOutcome = "ok" | "failed" | "rejected" | "abandoned" | "unhandled";

/** The counters of one actor class. They are updated incrementally, so that collection never iterates over actors. */
export interface ClassCounts {
  /** The attributes of all metrics of this class. */
  readonly attributes: { readonly "cinema.actor.class": string };
  /** How many are alive. */
  alive: number;
  /** How many messages are in their mailboxes. */
  queued: number;
}

interface NodeView {
  readonly id: string;
  readonly members: () => readonly MemberView[];
}

/** Owns the metric instruments and their callbacks. */
export class Meters implements Disposable {
  /** The classes. */
  readonly classes: Labels<ClassCounts> = new Labels<ClassCounts>(CLASSES_MAX, (name) => ({
    attributes: { "cinema.actor.class": name },
    alive: 0,
    queued: 0,
  }));
  /** The topics that have been used. */
  readonly topics: Labels<{ readonly name: string; readonly counts: TopicCounts }> = new Labels(CLASSES_MAX, (name) => {
    return { name, counts: { readers: 0, published: 0, delivered: 0, resets: 0 } };
  });
  /** How long messages waited, in s. */
  readonly wait: Histogram;
  /** How long handlers took, in s. */
  readonly handling: Histogram;
  /** Failures of actors. */
  readonly failures: Counter;
  /** Restarts. */
  readonly restarts: Counter;
  /** Messages that were not fully handled. */
  readonly deadLetters: Counter;
  /** Asks that timed out. */
  readonly timeouts: Counter;
  /** Frames of connections. */
  readonly frames: Counter;
  /** Bytes of connections. */
  readonly bytes: Counter;
  /** Connections that are open. */
  readonly connections: UpDownCounter;
  /** Streams that are open on those connections. */
  readonly streams: UpDownCounter;
  /** How long the store took for a commit, in s. */
  readonly commits: Histogram;
  /** How many turns were stored together. */
  readonly commitTurns: Histogram;
  /** How long it took to read a durable actor from the store, in s. */
  readonly recoveries: Histogram;
  /** Messages between durable actors, and their timers, that are retried. */
  readonly retries: Counter;
  /** Failures of durable actors, workflows, projections and stores that have no caller. */
  readonly durableFailures: Counter;
  /** Workflows that have ended. */
  readonly workflowEnds: Counter;
  readonly #guard: Guard;
  readonly #stores: Set<DurableCounts> = new Set();
  readonly #nodes: Set<NodeView> = new Set();
  readonly #callbacks: (() => void)[] = [];
  /** The totals of closed stores, since a counter must not fall. */
  readonly #earlier = { refusedCalls: 0, abortedSteps: 0, lentShards: 0 };

  /** Makes the instruments of the provider that is registered now. */
  constructor(guard: Guard) {
    this.#guard = guard;
    const meter = metrics.getMeter("@cinema/cinema");
    const seconds = (description: string) => ({
      description,
      unit: "s",
      advice: { explicitBucketBoundaries: SECONDS },
    });
    this.wait = meter.createHistogram("cinema.mailbox.wait", seconds("From the sending of a message to its handler"));
    this.handling = meter.createHistogram("cinema.handler.duration", seconds("How long a handler took"));
    const count = (name: string, unit: string, description: string) => meter.createCounter(name, { unit, description });
    this.failures = count("cinema.actor.failures", "{failure}", "Failures of actors");
    this.restarts = count("cinema.actor.restarts", "{restart}", "Actors that restarted");
    this.deadLetters = count("cinema.dead_letters", "{message}", "Messages that were not fully handled");
    this.timeouts = count("cinema.ask.timeouts", "{ask}", "Asks that had no answer in time");
    this.frames = count("cinema.remote.frames", "{frame}", "Frames of connections to other processes");
    this.bytes = count("cinema.remote.io", "By", "Bytes of those frames, before encryption");
    this.connections = meter.createUpDownCounter("cinema.remote.connections", {
      unit: "{connection}",
      description: "Open connections that have completed their handshake",
    });
    this.streams = meter.createUpDownCounter("cinema.remote.streams", {
      unit: "{stream}",
      description: "Open streams to and from other processes",
    });
    this.commits = meter.createHistogram("cinema.durable.commit.duration", seconds("How long the store took"));
    this.commitTurns = meter.createHistogram("cinema.durable.commit.size", {
      description: "Turns of durable actors that were stored together",
      unit: "{turn}",
      advice: { explicitBucketBoundaries: TURNS },
    });
    this.recoveries = meter.createHistogram(
      "cinema.durable.recovery.duration",
      seconds("How long it took to read a durable actor from the store"),
    );
    this.retries = count("cinema.durable.delivery.retries", "{delivery}", "Messages and timers that are retried");
    this.durableFailures = count("cinema.durable.failures", "{failure}", "Durable failures that have no caller");
    this.workflowEnds = count("cinema.workflow.ended", "{workflow}", "Workflows that have ended");
    this.#observe(meter);
    this.#observeEventLoop(meter);
    this.#observeTopics(meter);
    for (const metric of STORE_METRICS) this.#observeStores(meter, metric);
  }

  /** Includes a cluster node in the metrics until the result is disposed of. */
  node(node: NodeView): Disposable {
    this.#nodes.add(node);
    return { [Symbol.dispose]: () => void this.#nodes.delete(node) };
  }

  /** Includes a durable store in the metrics until the result is disposed of. */
  store(counts: DurableCounts): Disposable {
    this.#stores.add(counts);
    return {
      [Symbol.dispose]: () => {
        if (!this.#stores.delete(counts)) return;
        for (const total of ["refusedCalls", "abortedSteps", "lentShards"] as const) {
          this.#earlier[total] += counts[total];
        }
      },
    };
  }

  /** Unregisters the callbacks of all observable metrics. */
  [Symbol.dispose](): void {
    for (const remove of this.#callbacks) this.#guard.attempt(remove);
    this.#nodes.clear();
    this.#stores.clear();
  }

  /** Registers a metric of this process's stores. */
  #observeStores(meter: Meter, { type, labels, telemetry, unit, description, reader, read }: StoreMetric): void {
    const seen = new Set<string>();
    const report = (result: ObservableResult, found: Iterable<Series>): void => {
      for (const series of ZEROED_READERS.has(reader) ? withZeros(found, seen) : found) {
        const attributes = labels.map((label, at) => [`cinema.${label.telemetry}`, nameText(series[at] as string)]);
        this.#guard.attempt(() => result.observe(series.at(-1) as number, Object.fromEntries(attributes)));
      }
    };
    this.#watch(meter[INSTRUMENTS[type]](`cinema.${telemetry}`, { unit, description }), (result) => {
      const found = read(new StoreFigures(this.#stores, this.#earlier));
      return found instanceof Promise ? found.then((found) => report(result, found)) : report(result, found);
    });
  }

  #observeTopics(meter: Meter): void {
    for (const [figure, , telemetry, unit, description] of TOPIC_METRICS) {
      const create = INSTRUMENTS[figure === "readers" ? "count" : "total"];
      this.#watch(meter[create](`cinema.${telemetry}`, { unit, description }), (result) => {
        for (const { name, counts } of this.topics.all()) result.observe(counts[figure], { "cinema.topic.name": name });
      });
    }
  }

  #observeEventLoop(meter: Meter): void {
    const description = "The longest delay of a timer in the last one to two minutes";
    this.#watch(meter.createObservableGauge("cinema.event_loop.lag.max", { unit: "s", description }), (result) => {
      const delays = [...this.#stores].map((store) => store.eventLoopDelayMs);
      if (delays.length > 0) result.observe(Math.max(...delays) / 1_000);
    });
  }

  #observe(meter: Meter): void {
    // Unlike those of a gauge, the series of an up-down counter may be summed by a backend.
    const count = (name: string, unit: string, description: string, look: (result: ObservableResult) => void): void =>
      this.#watch(meter.createObservableUpDownCounter(name, { unit, description }), look);
    count("cinema.actor.count", "{actor}", "Actors that have not ended", (result) => {
      for (const { alive, attributes } of this.classes.all()) result.observe(alive, attributes);
    });
    count("cinema.mailbox.depth", "{message}", "Messages in mailboxes", (result) => {
      for (const { queued, attributes } of this.classes.all()) result.observe(queued, attributes);
    });
    count("cinema.cluster.members", "{node}", "Nodes, as this one sees them", (result) => {
      for (const node of this.#nodes) {
        const members = node.members();
        for (const status of STATUSES) {
          const number = members.filter((member) => member.status === status).length;
          result.observe(number, { "cinema.node": node.id, "cinema.member.status": status });
        }
      }
    });
    const roundTrips = meter.createObservableGauge("cinema.cluster.probe.round_trip", {
      unit: "s",
      description: "The last round trips of probes to the members",
    });
    this.#watch(roundTrips, (result) => {
      for (const node of this.#nodes) {
        const sorted = node.members().flatMap(({ roundTripMs }) => roundTripMs ?? []).sort((a, b) => a - b);
        if (sorted.length === 0) continue;
        // Two figures, however many members there are.
        const figures = { median: sorted[sorted.length >> 1]!, max: sorted.at(-1)! };
        for (const [statistic, ms] of Object.entries(figures)) {
          result.observe(ms / 1_000, { "cinema.node": node.id, "cinema.statistic": statistic });
        }
      }
    });
  }

  #watch(observable: Observable, look: (result: ObservableResult) => void): void {
    const callback = (result: ObservableResult) => this.#guard.get(() => look(result), undefined);
    observable.addCallback(callback);
    this.#callbacks.push(() => observable.removeCallback(callback));
  }
}

/** Adds a 0 for each name that was `seen` before, and is gone. The series have one label. */
function withZeros(found: Iterable<Series>, seen: Set<string>): Series[] {
  const values = new Map(found as Iterable<readonly [string, number]>);
  for (const name of values.keys()) seen.add(name);
  return Array.from(seen, (name) => [name, values.get(name) ?? 0]);
}
