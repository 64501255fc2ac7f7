/**
 * Starts and stops telemetry, and forwards the runtime's instrumentation calls to OpenTelemetry.
 * @module
 */

import { type Attributes, ROOT_CONTEXT } from "@opentelemetry/api";
import { type AnyAddr, CinemaError } from "../../mod.ts";
import {
  type ActorProbe,
  type Clock,
  type ConnectionProbe,
  currentInstrument,
  type DurableCounts,
  type DurableProbe,
  type Instrument,
  type MemberView,
  refuseUnknown,
  type RemoteCall,
  type RemoteMessage,
  type RemoteTell,
  setInstrument,
  type TopicCounts,
} from "../actor/spi.ts";
import { countTimeout, measure, OpenProbe, type Recorders } from "./actor_probe.ts";
import { OpenDurableProbe } from "./durable_probe.ts";
import { Guard } from "./guard.ts";
import { idText, nameText } from "./labels.ts";
import { Meters } from "./meters.ts";
import { Spans } from "./spans.ts";

/** Options for {@linkcode startTelemetry}. */
export interface TelemetryOptions {
  /**
   * Whether to create spans for asks, handlers and remote tells, and to send the trace context to other processes.
   *
   * @default {true}
   */
  readonly spans?: boolean;
  /**
   * Whether to record metrics.
   *
   * @default {true}
   */
  readonly metrics?: boolean;
}

/** A handle to running telemetry. Disposing of it, as `using` does, is the same as `stop()`. */
export interface Telemetry extends Disposable {
  /** Stops instrumenting newly created objects, and unregisters the metric callbacks. Idempotent. */
  stop(): void;
}

const RECEIVED: Attributes = { "cinema.io.direction": "receive" };
const TRANSMITTED: Attributes = { "cinema.io.direction": "transmit" };

/** The OpenTelemetry implementation of {@linkcode Instrument}. */
class OpenInstrument implements Instrument {
  readonly #recorders: Recorders;

  constructor(recorders: Recorders) {
    this.#recorders = recorders;
  }

  actor(addr: AnyAddr, className: string, clock: Clock): ActorProbe {
    return new OpenProbe(this.#recorders, { addr, className, clock });
  }

  detached(run: () => void): void {
    const { spans, guard } = this.#recorders;
    // With spans disabled, leave the application's active context unchanged.
    if (spans === undefined) run();
    else guard.within(ROOT_CONTEXT, run);
  }

  call(message: RemoteMessage): RemoteCall {
    const recorders = this.#recorders;
    const span = recorders.spans?.ask(message.messageType, true, () => attributesOf(message));
    return {
      traceparent: span?.traceparent ?? "",
      replied: () => span?.end(),
      failed: (error) => {
        countTimeout(recorders, error, "remote");
        span?.fail(error, true);
      },
    };
  }

  tell(message: RemoteMessage): RemoteTell | undefined {
    const span = this.#recorders.spans?.tell(message.messageType, () => attributesOf(message));
    return span && {
      traceparent: span.traceparent,
      ended: (result) => result === "sent" ? span.end() : span.failAs(result),
    };
  }

  traceparent(): string {
    return this.#recorders.spans?.activeTraceparent() ?? "";
  }

  received(traceparent: string, deliver: () => void): void {
    const { spans, guard } = this.#recorders;
    if (spans === undefined) deliver();
    else guard.within(spans.remoteContext(traceparent), deliver);
  }

  lost(outcome: string): void {
    measure(this.#recorders, (meters) => meters.deadLetters.add(1, { "cinema.reason": outcome }));
  }

  connection(role: "client" | "server"): ConnectionProbe {
    const attributes = { "cinema.role": role };
    measure(this.#recorders, (meters) => meters.connections.add(1, attributes));
    return {
      received: (frames, bytes) =>
        measure(this.#recorders, (meters) => {
          meters.frames.add(frames, RECEIVED);
          meters.bytes.add(bytes, RECEIVED);
        }),
      sent: (frames, bytes) =>
        measure(this.#recorders, (meters) => {
          meters.frames.add(frames, TRANSMITTED);
          meters.bytes.add(bytes, TRANSMITTED);
        }),
      streams: (change) => measure(this.#recorders, (meters) => meters.streams.add(change, attributes)),
      closed: () => measure(this.#recorders, (meters) => meters.connections.add(-1, attributes)),
    };
  }

  node(id: string, members: () => readonly MemberView[]): Disposable {
    return this.#recorders.meters?.node({ id, members }) ?? { [Symbol.dispose]: () => {} };
  }

  durable(counts: DurableCounts): DurableProbe {
    return new OpenDurableProbe(this.#recorders, counts);
  }

  topic(name: string): TopicCounts | undefined {
    return this.#recorders.meters?.topics.of(name).counts;
  }
}

function attributesOf({ target, messageType, server }: RemoteMessage): Attributes {
  return {
    "cinema.actor.id": idText(target),
    "cinema.message.type": nameText(messageType),
    "server.address": server.hostname,
    "server.port": server.port,
  };
}

/**
 * Starts OpenTelemetry tracing and metrics. It instruments everything created from now on: actor systems with their
 * durable actors, remote clients and servers, and the connections that cluster nodes open. Objects created earlier are
 * not instrumented. Like OpenTelemetry's providers, which you must register first, this applies to the whole process.
 *
 * After the result is disposed of, new objects are no longer instrumented. Those already instrumented keep reporting
 * their messages, but mailbox depths and the counts of actors and members are no longer collected.
 *
 * A provider or exporter that throws never fails an actor. The first such error is reported through OpenTelemetry's
 * `diag`.
 *
 * @param options Whether to record spans and metrics. Both are on by default.
 * @returns A handle that stops telemetry.
 * @throws {CinemaError} If telemetry is already running.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, CinemaError, MethodActor } from "@cinema/cinema";
 * import { startTelemetry } from "@cinema/cinema/telemetry";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * class Counter extends MethodActor {
 *   #total = 0;
 *   add({ n }: { n: number }): number {
 *     return this.#total += n;
 *   }
 * }
 *
 * using telemetry = startTelemetry({ metrics: true });
 * assertThrows(() => startTelemetry(), CinemaError);
 * await using system = new ActorSystem();
 * const counter = system.spawn(() => new Counter());
 * assertEquals(await ask(counter).add({ n: 2 }), 2); // the spans "ask add" and "handle add"
 * telemetry.stop();
 * ```
 */
export function startTelemetry(options?: TelemetryOptions): Telemetry {
  const names = ["spans", "metrics"];
  refuseUnknown({ call: "startTelemetry()", names, flags: names }, options);
  const { spans = true, metrics = true } = options ?? {};
  if (currentInstrument() !== undefined) throw new CinemaError("Cannot start telemetry: it is already running");
  const guard = new Guard();
  const meters = metrics ? guard.get(() => new Meters(guard), undefined) : undefined;
  const instrument = new OpenInstrument({
    guard,
    meters,
    spans: spans ? guard.get(() => new Spans(guard), undefined) : undefined,
  });
  setInstrument(instrument);
  const stop = () => {
    meters?.[Symbol.dispose]();
    if (currentInstrument() === instrument) setInstrument(undefined);
  };
  return { stop, [Symbol.dispose]: stop };
}
