/**
 * The hooks for traces and metrics. Without an instrument, each hook costs only a check of an undefined field.
 *
 * Implementations must not throw, because their errors are not failures of an actor.
 * @module
 */

import type { AnyAddr, SendResult } from "../../addr.ts";
import type { Clock } from "../../../base/clock.ts";
import type { DeadLetterReason } from "../../events.ts";

/** Accompanies a message through a mailbox, with its send time and trace. */
export interface MessageTrace {
  /** Called when the mailbox accepts the message, after any wait for capacity. */
  admitted(): void;
  /** Called when the message leaves the mailbox, to be handled or discarded. */
  taken(): void;
}

/** Observes a pending reply. Exactly one of the methods is called, once. */
export interface ReplyProbe {
  replied(): void;
  failed(error: unknown): void;
}

/** The trace of an ask: its answer ends it. */
export interface AskTrace extends MessageTrace, ReplyProbe {}

/** Observes one call of a handler. */
export interface Handling {
  /** Calls the handler within the trace, and passes on its result or error. */
  run(call: () => unknown): unknown;
  /** Called when the handler has returned or its promise has resolved. */
  succeeded(): void;
  /** The handler threw, rejected, was abandoned or does not exist. */
  failed(error: unknown): void;
}

/** Observes one actor. */
export interface ActorProbe {
  /** Traces a tell, or an ask from another process, whose reply is traced by the sender. */
  posted(): MessageTrace;
  /** Traces a local ask. */
  asked(messageType: string): AskTrace;
  /** A handler is about to be called. A timer's message has no trace. */
  handle(messageType: string, trace: MessageTrace | undefined, isAsk: boolean): Handling;
  failed(): void;
  restarted(): void;
  /** Records that a message to the actor was not fully handled. */
  deadLetter(reason: DeadLetterReason): void;
  /** The actor has ended; called once. */
  ended(): void;
}

/** An ask to another process. */
export interface RemoteCall extends ReplyProbe {
  /** The W3C `traceparent` to send with the message; empty without a trace. */
  readonly traceparent: string;
}

/** A tell to another process. */
export interface RemoteTell {
  /** See {@linkcode RemoteCall.traceparent}. */
  readonly traceparent: string;
  /** Called when the message has been sent, or has failed to be sent. */
  ended(result: SendResult): void;
}

/** A message to another process. */
export interface RemoteMessage {
  /** The id of the receiving actor. */
  readonly target: string;
  readonly messageType: string;
  /** The server's address. */
  readonly server: { readonly hostname: string; readonly port: number };
}

/** Observes one connection. */
export interface ConnectionProbe {
  /** Frames were received. */
  received(frames: number, bytes: number): void;
  /** Frames are being written. */
  sent(frames: number, bytes: number): void;
  /** A stream was opened (1), or is over (-1). */
  streams(change: 1 | -1): void;
  /** The connection is closed; called once. */
  closed(): void;
}

/** A node of a cluster, as far as metrics need it. */
export interface MemberView {
  /** The node's membership status. */
  readonly status: string;
  /** The round-trip time of the last probe in ms, if known. */
  readonly roundTripMs?: number | undefined;
}

/** The metrics of one topic in this process. */
export interface TopicCounts {
  /** The open subscriptions. */
  readers: number;
  published: number;
  /** The values that readers have taken. */
  delivered: number;
  /** The resets that readers have taken, without the first of each. */
  resets: number;
}

/** The durable actors of a store, as far as metrics need them. */
export interface DurableCounts {
  /** Turns that wait to be stored. */
  readonly waiting: number;
  /** Actors that are being loaded, or wait for that. */
  readonly recoveries: number;
  /** Tells and due timers that are in flight or wait for a retry. */
  readonly deliveries: number;
  /** Calls to workflows that wait to be sent. */
  readonly waitingCalls: number;
  /** Calls that were refused so far because of overload. */
  readonly refusedCalls: number;
  /** Steps that were aborted so far because their shard was lost or closed. */
  readonly abortedSteps: number;
  /** Shards that were lent so far to nodes with a free permit. */
  readonly lentShards: number;
  /** The number of shards whose move has waited a minute or more for running steps. */
  readonly stuckShards: number;
  /** The worst event loop lag of the last one to two minutes. Without a node, the first read starts measuring. */
  readonly eventLoopDelayMs: number;
  /** The kinds that this process hosts, each with its number of actors in memory and its counts of workflows. */
  readonly kinds: Iterable<KindCounts>;
  /** The queues that run on this node. */
  queues(): Promise<readonly QueueCounts[]>;
  /** A limited number of the schedules of each kind that this process hosts. */
  schedules(): Promise<readonly ScheduleTimes[]>;
  /** The projections, once for each shard, with the age of the oldest event that waits. */
  readonly projections: readonly { readonly name: string; readonly behindMs: number }[];
  readonly troubles: TroubleFigures;
}

/** A hosted kind, as far as metrics need it. Only a kind of workflow has the counts after `loaded`. */
export interface KindCounts {
  readonly name: string;
  /** The number of the kind's actors that are loaded in memory. */
  readonly loaded: number;
  readonly held: number | undefined;
  /** The number of workflows that have started and not ended, including the held ones. */
  readonly unfinished?: number;
  /** How many unfinished workflows only wait for a `maxSteps` permit or a retry, excluding stored backoffs. */
  readonly waiting?: number;
  /** How many waiting, held or paused workflows were evicted from memory because of a backlog. */
  readonly parked?: number;
  /** How many workflows have ended in this process, by cause. */
  readonly ended?: Readonly<Record<string, number>>;
}

/** A queue, as far as metrics need it. */
export interface QueueCounts {
  readonly kind: string;
  readonly running: number;
  readonly idle?: number;
  readonly waiting: number;
  readonly oldestMs: number;
  readonly overrideCount: number;
}

/** A metric value for one kind. */
export type KindFigure = readonly [kind: string, value: number];

/** The health gauges of a store, which stay raised for as long as a problem lasts. */
export interface TroubleFigures {
  /** Whether the store does not renew the lease of this process. */
  readonly isSilent: boolean;
  /** Whether the latest commit has failed because the store could not write at all. */
  readonly isUnwritable: boolean;
  /** Whether statements fail or hang, as under a lock, although neither `isSilent` nor `isUnwritable` is set. */
  readonly isBlocked: boolean;
  /** Seconds for which one workflow, on any node, has been failing at every call of this method. */
  failingWorkflows(): Promise<readonly KindFigure[]>;
  /** Seconds since the oldest failing timer was due, or the oldest failing tell was sent, by the receiver's kind. */
  failingDeliveries(): readonly KindFigure[];
  /** 1 for each kind whose starts, tells or unfinished workflows no node takes. */
  unservedKinds(): Promise<readonly KindFigure[]>;
  /** 1 for each kind that no node hosts, and that has overdue timers, such as those of its `keep`. */
  overdueKinds(): Promise<readonly KindFigure[]>;
}

/** The scheduled times of a schedule's last and next run, as Unix time in milliseconds. */
export interface ScheduleTimes {
  /** The kind of workflow that the schedule starts. */
  readonly kind: string;
  readonly name: string;
  readonly last: number | undefined;
  readonly next: number | undefined;
}

/** One attempt to run or undo a workflow step. */
export interface TracedAttempt {
  /** The kind of the workflow. */
  readonly workflow: string;
  readonly key: string;
  readonly step: string;
  readonly isUndo: boolean;
  /** Counts from 1, and starts again in each process that runs the workflow. */
  readonly attempt: number;
  /** The result of {@linkcode DurableProbe.began} for this workflow; undefined if telemetry was off then. */
  readonly trace: string | undefined;
}

/** Observes the durable actors of a store. */
export interface DurableProbe {
  /** A commit of `turns` turns has finished after `ms`; `failure` says why it was not stored. */
  committed(turns: number, ms: number, failure?: string): void;
  /** An actor of a kind was read from the store, or cannot be read. */
  recovered(kind: string, ms: number, error?: unknown): void;
  /** A turn in the active trace begins to wait for its commit. */
  storing(id: string): ReplyProbe;
  /** A message between actors, or a timer, is retried. */
  deliveredAgain(): void;
  /** Records a background failure. `event` is the kind of the emitted event, and `kind` is the actor's kind. */
  failed(event: string, kind: string): void;
  /**
   * A workflow begins, in the trace that `starter` names, or else in the active one. Returns a trace context to store
   * with the workflow, for its steps. `parent` is that of the workflow whose child it is.
   */
  began(workflow: string, key: string, starter: string | undefined, parent: string | undefined): string | undefined;
  /** The end of a workflow is stored. */
  ended(workflow: string, cause: string): void;
  /** An attempt of a workflow step begins. */
  step(about: TracedAttempt): Handling;
  /** The entities are closed. */
  closed(): void;
}

/** Observes everything that is created while this instrument is set. */
export interface Instrument {
  /** An actor was spawned. */
  actor(addr: AnyAddr, className: string, clock: Clock): ActorProbe;
  /** Runs an actor's loop outside of any trace, whichever trace the current microtask has. */
  detached(run: () => void): void;
  /** An actor of another process is asked. */
  call(message: RemoteMessage): RemoteCall;
  /** A tell is sent to an actor of another process; undefined if there are no spans. */
  tell(message: RemoteMessage): RemoteTell | undefined;
  /** The trace that is active, for a message that is stored and delivered later; empty for none. */
  traceparent(): string;
  /** Calls `deliver` synchronously for an incoming message, within the sender's trace. */
  received(traceparent: string, deliver: () => void): void;
  /** A message to another process was lost. */
  lost(outcome: string): void;
  /** A connection has completed its handshake. */
  connection(role: "client" | "server"): ConnectionProbe;
  /** A cluster node has started to listen. Dispose of the result when the node has left. */
  node(id: string, members: () => readonly MemberView[]): Disposable;
  /** A store of durable actors was opened. */
  durable(counts: DurableCounts): DurableProbe;
  /** Returns the figures to which a topic adds, unless metrics are disabled. */
  topic(name: string): TopicCounts | undefined;
}

let current: Instrument | undefined;

/** The instrument for new systems, clients, servers and connections; undefined if telemetry is off. */
export function currentInstrument(): Instrument | undefined {
  return current;
}

/** Sets the instrument for everything that is created from now on. */
export function setInstrument(instrument: Instrument | undefined): void {
  current = instrument;
}

// Not a field of `Cell`, so that actors are no larger without telemetry.
const probes = new WeakMap<Observed, ActorProbe>();

/** The part of a cell that a probe needs. */
interface Observed {
  readonly addr: AnyAddr;
  readonly runtime: { readonly instrument: Instrument | undefined; readonly clock: Clock };
  onClosed(callback: () => void): () => void;
}

/** Creates an actor's probe if telemetry is on. Called once the actor's class is known. */
export function observe(cell: Observed, className: string): void {
  const { instrument, clock } = cell.runtime;
  if (instrument === undefined) return;
  const probe = instrument.actor(cell.addr, className, clock);
  probes.set(cell, probe);
  cell.onClosed(() => probe.ended());
}

/** An actor's probe; undefined if telemetry is off. */
export function probeOf(cell: Observed): ActorProbe | undefined {
  return cell.runtime.instrument === undefined ? undefined : probes.get(cell);
}
