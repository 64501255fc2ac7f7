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
import { type DurableCounts, type FiguresByName, type MemberView, StoreFigures } from "../actor/spi.ts";
import type { Guard } from "./guard.ts";
import { Labels, nameText } from "./labels.ts";

/** Actor classes with their own series. The rest share `"other"`, because every series has a cost in the backend. */
const CLASSES_MAX = 100;

/** Histogram buckets from 0.1 ms (a busy mailbox) to 10 s (by which asks have timed out). */
const SECONDS = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];

/** Histogram buckets from one turn to the largest commit. */
const TURNS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000];

/** Every status is reported, so that one without members drops to 0. */
const STATUSES: readonly NodeStatus[] = ["up", "suspect", "down", "left"];

/** What waits in the stores: the figure, and the name, unit and description of its metric. */
const PENDING = [
  ["waiting", "cinema.durable.pending_turns", "{turn}", "Turns of durable actors that wait to be stored"],
  ["recoveries", "cinema.durable.pending_recoveries", "{actor}", "Actors that are being loaded, or wait for that"],
  ["deliveries", "cinema.durable.pending_deliveries", "{delivery}", "Tells and due timers that are under way"],
  ["waitingCalls", "cinema.durable.pending_calls", "{call}", "Calls to workflows that wait to be sent"],
  ["stuckShards", "cinema.durable.stuck_shards", "{shard}", "Shards that cannot move because of running steps"],
] as const;

/** The counts of a store that only grow. */
const TOTALS = [
  ["refusedCalls", "cinema.durable.refused_calls", "{call}", "Calls that were refused because of overload"],
  ["abortedSteps", "cinema.workflow.aborted_steps", "{step}", "Steps that were aborted, and run again"],
  ["lentShards", "cinema.workflow.lent_shards", "{shard}", "Shards that were lent to a worker with room"],
] as const;

/** The counts of each kind of workflow: the figure, and the name and description of its metric. */
const WORKFLOWS = [
  ["held", "cinema.workflow.held", "Workflows that cannot continue"],
  ["unfinished", "cinema.workflow.unfinished", "Workflows that have started and not ended"],
  ["waiting", "cinema.workflow.backlog", "Workflows that only wait for a slot or a retry"],
  ["parked", "cinema.workflow.parked", "Workflows that have left memory because many wait"],
] as const;

/** The counts of each queue: the figure, and the name and description of its metric. */
const QUEUES = [
  ["running", "cinema.queue.running", "Workflows that have a slot"],
  ["idle", "cinema.queue.idle", "Begun workflows that need no slot now"],
  ["waiting", "cinema.queue.waiting", "Workflows that wait in a queue"],
] as const;

/** The lasting troubles of a store: the flag, and the name and description of its metric. */
const TROUBLED_STORES = [
  ["isSilent", "cinema.durable.silent_stores", "Stores that do not renew the lease of this process"],
  ["isUnwritable", "cinema.durable.unwritable_stores", "Stores that could not write their latest commit"],
  ["isBlocked", "cinema.durable.blocked_stores", "Stores that renew the lease, while other statements fail or wait"],
] as const;

/** The lasting troubles of each kind: the figure, and the name, unit and description of its metric. */
const TROUBLES_BY_KIND = [
  ["failingWorkflows", "cinema.durable.failing_workflow_age", "s", "How long one workflow has kept failing"],
  ["failingDeliveries", "cinema.durable.failing_delivery_age", "s", "How overdue the oldest failing timer or tell is"],
  ["unservedKinds", "cinema.durable.unserved_kinds", "{kind}", "Kinds whose work no node takes"],
  ["overdueKinds", "cinema.durable.overdue_kinds", "{kind}", "Kinds that no node hosts, and whose timers are overdue"],
] as const;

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

type ReadFigures = (figures: StoreFigures) => FiguresByName | Promise<FiguresByName>;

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
    this.#observeStores(meter);
    this.#observeLoad(meter);
    this.#observeTroubles(meter);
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
        for (const [figure] of TOTALS) this.#earlier[figure] += counts[figure];
      },
    };
  }

  /** Unregisters the callbacks of all observable metrics. */
  [Symbol.dispose](): void {
    for (const remove of this.#callbacks) this.#guard.attempt(remove);
    this.#nodes.clear();
    this.#stores.clear();
  }

  /** Registers the metrics of this process's stores, summed by kind. */
  #observeStores(meter: Meter): void {
    const count = this.#upDownCounters(meter);
    const byKind =
      (attribute: string, figure: "loaded" | typeof WORKFLOWS[number][0]) => (result: ObservableResult) => {
        for (const [name, sum] of new StoreFigures(this.#stores).ofKinds(figure)) {
          result.observe(sum, { [attribute]: nameText(name) });
        }
      };
    const loaded = byKind("cinema.durable.kind", "loaded");
    count("cinema.durable.actor.count", "{actor}", "Durable actors that are in memory", loaded);
    for (const [figure, name, description] of WORKFLOWS) {
      count(name, "{workflow}", description, byKind("cinema.workflow.name", figure));
    }
    const byQueue = (figure: typeof QUEUES[number][0] | "overrideCount" | "oldestSeconds") =>
      this.#byName("cinema.workflow.name", (figures) => figures.ofQueues(figure));
    for (const [figure, name, description] of QUEUES) count(name, "{workflow}", description, byQueue(figure));
    const overrides = "Overridden limits of a queue, plus its groups that have overrides";
    count("cinema.queue.overrides", "{override}", overrides, byQueue("overrideCount"));
    const description = "How long the oldest workflow in a queue has waited";
    const oldest = meter.createObservableGauge("cinema.queue.oldest_age", { unit: "s", description });
    this.#watch(oldest, byQueue("oldestSeconds"));
    for (const which of ["last", "next"] as const) this.#observeSchedules(meter, which);
  }

  /** Registers what waits, what was refused or aborted, and the delay of the event loop. */
  #observeLoad(meter: Meter): void {
    const count = this.#upDownCounters(meter);
    const sum = (figure: typeof TOTALS[number][0] | typeof PENDING[number][0]) =>
      [...this.#stores].reduce((sum, store) => sum + store[figure], 0);
    const whileOpen = (read: () => number) => (result: ObservableResult) => {
      if (this.#stores.size > 0) result.observe(read());
    };
    for (const [figure, name, unit, description] of PENDING) {
      count(
        name,
        unit,
        description,
        whileOpen(() => sum(figure)),
      );
    }
    for (const [figure, name, unit, description] of TOTALS) {
      const counter = meter.createObservableCounter(name, { unit, description });
      this.#watch(counter, (result) => result.observe(this.#earlier[figure] + sum(figure)));
    }
    const lag = meter.createObservableGauge("cinema.event_loop.lag.max", {
      unit: "s",
      description: "The longest delay of a timer in the last one to two minutes",
    });
    this.#watch(lag, whileOpen(() => Math.max(...[...this.#stores].map((store) => store.eventLoopDelayMs)) / 1_000));
  }

  /** Registers the figures that stay up for as long as a trouble lasts. */
  #observeTroubles(meter: Meter): void {
    for (const [flag, name, description] of TROUBLED_STORES) {
      this.#upDownCounters(meter)(name, "{store}", description, (result) => {
        result.observe(new StoreFigures(this.#stores).troubled(flag));
      });
    }
    for (const [figure, name, unit, description] of TROUBLES_BY_KIND) {
      const gauge = meter.createObservableGauge(name, { unit, description });
      this.#watch(gauge, this.#byName("cinema.durable.kind", (figures) => figures.ofTroubles(figure)));
    }
    const description = "The age of the oldest event that waits for a projection";
    const lag = meter.createObservableGauge("cinema.projection.lag", { unit: "s", description });
    this.#watch(lag, this.#byName("cinema.projection.name", (figures) => figures.ofProjections()));
  }

  /** Observes a value for each name. A name that is gone gets 0, because an SDK may repeat its last value. */
  #byName(attribute: string, read: ReadFigures): (result: ObservableResult) => Promise<void> {
    const seen = new Set<string>();
    return async (result) => {
      const values = await read(new StoreFigures(this.#stores));
      for (const name of values.keys()) seen.add(name);
      for (const name of seen) {
        this.#guard.attempt(() => result.observe(values.get(name) ?? 0, { [attribute]: nameText(name) }));
      }
    };
  }

  /** A deleted schedule gets no 0, because an alert would take that time for a schedule that has fallen behind. */
  #observeSchedules(meter: Meter, which: "last" | "next"): void {
    const description = `The scheduled time of the ${which} run of a schedule, since 1970`;
    const gauge = meter.createObservableGauge(`cinema.schedule.${which}_run`, { unit: "s", description });
    this.#watch(gauge, async (result) => {
      for (const [kind, name, seconds] of await new StoreFigures(this.#stores).ofSchedules(which)) {
        const attributes = { "cinema.workflow.name": nameText(kind), "cinema.schedule.name": nameText(name) };
        this.#guard.attempt(() => result.observe(seconds, attributes));
      }
    });
  }

  /** Returns a factory for up-down counters. Unlike gauges, their series may be summed by a backend. */
  #upDownCounters(meter: Meter) {
    return (name: string, unit: string, description: string, look: (result: ObservableResult) => void): void =>
      this.#watch(meter.createObservableUpDownCounter(name, { unit, description }), look);
  }

  #observe(meter: Meter): void {
    const count = this.#upDownCounters(meter);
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
