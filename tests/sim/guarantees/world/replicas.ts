/**
 * A fleet whose actors live in a shared store, and the course of a history on it: the faults and the clients come
 * first, then a quiet time, and then the verdict on what is stored.
 * @module
 */

import process from "node:process";
import { MessageError } from "@cinema/cinema";
import type { DurableEvent, Entities } from "@cinema/cinema/durable";
import { HEARTBEAT_MS, LEASE_MS } from "../../../../src/keyed/limits.ts";
import type { Plan } from "../runner/checker.ts";
import { History } from "../runner/history.ts";
import { SLOW_STORE_MS_MAX } from "./faults.ts";
import { Fleet, FLEET_LAWS, follow, type Trouble } from "./fleet.ts";
import { CLOCK_SPEEDS, type Run } from "./run.ts";
import { STORE_HOST } from "./setup.ts";
import { CHAOS_TO_MS, type Moment, type ReplicasSetup } from "./weather.ts";

/** The laws that the replicas check themselves. */
export const REPLICAS_LAWS: Readonly<Record<string, string>> = {
  ...FLEET_LAWS,
  "nothing is held": "No fault and no new release makes an actor or a workflow wait for an operator.",
};

/** Replicas shut down only as a fault. */
export const SHUTDOWN_LAWS: readonly string[] = ["a shutdown ends", "a shutdown leaves nothing"];

/** Judges what was read at the end of a history. It has no other effect, so it can be called twice. */
export type Verdict = (history: History) => void;

/** The report that an actor or a workflow waits for an operator or for other code. */
type Hold = Extract<DurableEvent, { kind: "held" | "unreadable" }>;

/** What a checker runs on the replicas. */
export interface Service {
  /** Hosts the kinds. It is called for each replica but the steady one. */
  host(entities: Entities, run: Run): void;
  /** Called for each replica, after `host`. */
  opened?(entities: Entities, run: Run): void;
  reported?(event: DurableEvent): void;
  /** Whether the plan itself has caused this hold. */
  isPlanned?(hold: Hold): boolean;
  closing?(run: Run): unknown;
  /** Runs on the steady replica, or on the only one, when the faults have ended, before the quiet time. */
  calmDown(edge: Run): Promise<unknown>;
  /** Reads what is stored through the steady replica. */
  read(edge: Run): Promise<Verdict>;
}

/** Longer than a lease. */
const RECOVERY_MS = 11_000;
/** Longer than the timeout of a delivery, and the longest backoff after it. */
const PATIENT_MS = 100_000;
/** Enough for most histories. One that seems to break a law after this time gets the patient one too. */
const BRIEF_MS = 4_000;
const READ_MS_MAX = 900_000;

/** The faults that can keep a node, or a link to it, silent for over a second. */
const STALLS: readonly Trouble["kind"][] = [
  "pause",
  "block",
  "kill",
  "partition",
  "isolation",
  "forget",
  "stall",
  "slow link",
  "slow store",
  "store cut",
  "outage",
];

/** The faults that keep the store's answers from a node, although its link to the store works. */
const SILENCES: readonly Trouble["kind"][] = ["pause", "block", "failing reads"];

/** The replicas of one history, with what all of their clients need. */
export class Replicas {
  readonly fleet: Fleet;
  readonly setup: ReplicasSetup;
  readonly history: History;
  readonly #openCalls: Map<Run, Set<Promise<unknown>>> = new Map();
  readonly #waitingForMove: (() => void)[] = [];
  #service!: Service;
  #ticks = 0;

  constructor({ seed, setup }: Plan<ReplicasSetup>, history: History) {
    this.setup = setup;
    this.history = history;
    this.fleet = new Fleet(seed, setup, history, {
      opened: (entities, run) => this.#opened(entities, run),
      closing: (run) => Promise.all([this.#service.closing?.(run), ...this.#openCalls.get(run)!]),
    });
  }

  get now(): number {
    return this.fleet.sim.now;
  }

  /**
   * How far the nodes' estimates of the store's time can differ around a time. Each estimate lags by the delay of the
   * store's last answer, and has drifted with the node's clock since that answer.
   */
  skewMsAt(at: number): number {
    const troubles = this.fleet.troublesIn(at - LEASE_MS, at + SLOW_STORE_MS_MAX);
    const delayMs = troubles.some(({ kind }) => kind === "slow store") ? SLOW_STORE_MS_MAX : this.setup.store!.delayMs;
    if (this.setup.clocks !== "drifting") return delayMs;
    const silences = troubles.filter(({ kind, hosts }) => SILENCES.includes(kind) || hosts.includes(STORE_HOST));
    const answerAgeMs = silences.reduce((sum, { from, to }) => sum + to - from, HEARTBEAT_MS + 2 * delayMs);
    return delayMs + answerAgeMs * (Math.max(...CLOCK_SPEEDS) - Math.min(...CLOCK_SPEEDS));
  }

  /** A number that orders all that happens, also within one instant. */
  tick(): number {
    return ++this.#ticks;
  }

  /** Waits with a clock that no fault stops. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.fleet.clock.schedule(ms, resolve));
  }

  /** Plans what a client does. */
  at({ at, waitsForMove, from }: Moment, act: (run: Run) => unknown): void {
    const start = () => this.later(0, from, act);
    this.fleet.at(at, () => waitsForMove ? this.#waitingForMove.push(start) : start());
  }

  /** After `ms`, lets a client act in one of the replicas that are up then. */
  later(ms: number, from: number, act: (run: Run) => unknown): void {
    this.fleet.clock.schedule(ms, () => {
      const { up } = this.fleet;
      const run = up[from % up.length];
      run?.process.clock.schedule(0, () => run.state === "up" && act(run));
    });
  }

  /** Makes a replica finish a call before it closes, as a server finishes its requests. The call must not reject. */
  async finishing<T>(run: Run, call: Promise<T>): Promise<T> {
    const open = this.#openCalls.get(run)!.add(call);
    const result = await call;
    open.delete(call);
    return result;
  }

  /** Plays all that is planned, and judges it. */
  async play(service: Service): Promise<void> {
    const { fleet, setup } = this;
    this.#service = service;
    fleet.at(CHAOS_TO_MS, () => this.#waitingForMove.length = 0);
    await fleet.play();
    // An idle replica may not have made the commit at which it was to be killed.
    for (const run of fleet.up) run.storeLink.onCommit = () => {};
    await fleet.advance(RECOVERY_MS);
    const edge = fleet.runOf(setup.steadyHost ?? setup.hosts[0]!)!;
    await fleet.sim.run(service.calmDown(edge), READ_MS_MAX);
    const readAfter = async (quietMs: number) => {
      await fleet.advance(quietMs);
      return await fleet.sim.run(service.read(edge), READ_MS_MAX);
    };
    let verdict = await readAfter(setup.isPatient ? PATIENT_MS : BRIEF_MS);
    if (!setup.isPatient && findsFault(verdict)) {
      this.history.count("histories that needed more time");
      verdict = await readAfter(PATIENT_MS);
    }
    this.history.cover("nothing is held");
    verdict(this.history);
    releaseProcesses();
  }

  #opened(entities: Entities, run: Run): void {
    this.#openCalls.set(run, new Set());
    follow(entities.events, (event) => event.kind === "missed" || this.#reported(event, run));
    if (run.host !== this.setup.steadyHost) this.#service.host(entities, run);
    this.#service.opened?.(entities, run);
  }

  #reported(event: DurableEvent, run: Run): void {
    if (event.kind === "committed") return;
    const text = JSON.stringify(event, (_, value) => value instanceof Error ? `${value}` : value);
    this.history.note("key" in event ? `${event.key}` : run.name, `${run.name} reports ${text}`);
    this.history.count(`event ${event.kind}`);
    if (event.kind === "held" || event.kind === "unreadable") this.#judgeHold(event);
    if (event.kind === "shard-given-up" || event.kind === "shard-lost") {
      for (const start of this.#waitingForMove.splice(0)) start();
    }
    this.#service.reported?.(event);
  }

  #judgeHold(hold: Hold): void {
    if (this.#service.isPlanned?.(hold)) return;
    this.history.violate("nothing is held", `${hold.key}: ${hold.error}`, hold.key);
  }
}

/**
 * Calls the library's hook for the exit of the real process. Until then, the hook retains each simulated process that
 * has logged and not shut down, and with it megabytes of its history.
 */
function releaseProcesses(): void {
  for (const listener of process.listeners("exit")) listener(0);
}

function findsFault(verdict: Verdict): boolean {
  const trial = new History();
  verdict(trial);
  return trial.violations.length > 0;
}

/** Whether a fault can keep a node, or a link to it, silent. */
export function isStall({ kind, from, to }: Trouble): boolean {
  return STALLS.includes(kind) || (kind === "reset" && to - from > 1_000);
}

/** What a failed call says about its message. */
export function outcomeOf(error: unknown): "not-delivered" | "handled" | "unknown" {
  return error instanceof MessageError ? error.outcome : "unknown";
}
