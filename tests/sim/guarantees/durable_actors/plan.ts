/**
 * What the clients of durable actors do, as plain data, and how a seed draws their requests.
 * @module
 */

import type { Dice } from "../runner/dice.ts";
import type { Fault } from "../world/faults.ts";
import type { Moment, ReplicasSetup } from "../world/weather.ts";

/** An actor. Its kind says how it keeps its log. */
export interface Place {
  readonly kind: "plain" | "events" | "rows";
  readonly key: string;
}

/** How a tell or a timer is handled. The first run of a flaky handler fails. */
export interface Handling {
  readonly isAsync: boolean;
  readonly fate: "ok" | "flaky" | "reject";
  readonly tries: number;
}

/** If `ms` is null, the timer is cancelled. A repeated timer is set once more by its own handler. */
export interface Timer extends Handling {
  readonly name: string | undefined;
  readonly ms: number | null;
  readonly isRepeated: boolean;
}

/** A handler makes its change and requests all its effects before it meets its fate. */
export interface Change {
  /** The last two depend on the length of the log, so a repeat that is handled again may end differently. */
  readonly fate: "ok" | "reject" | "throw" | "reject if odd" | "throw if odd";
  readonly tells: readonly (Place & Handling)[];
  readonly timer?: Timer;
  readonly start?: "by key" | "with reply";
  readonly tellsMemory?: "ok" | "flaky";
  readonly deletes?: boolean;
}

/** One message. Without a change, it only reads. */
export interface Request {
  readonly id: string;
  readonly change?: Change;
  readonly isAsync: boolean;
  /** Without this, the first call is an ask. */
  readonly tellsWith: "doSend" | "trySend" | undefined;
  readonly isKeyed: boolean;
  readonly timeout: number;
  /** From 64 KB on, a message takes the connection for large ones. */
  readonly paddingBytes: number;
  /** The further calls with the same idempotency key, from any replica. */
  readonly repeats: readonly { readonly afterMs: number; readonly from: number }[];
  /** Whether it is repeated once more when all faults are over. */
  readonly isRepeatedLast: boolean;
  /** The time until the next request of the burst. */
  readonly pauseMs: number;
}

/** Requests of one client to one actor, which do not wait for each other. */
export interface Burst extends Moment {
  readonly kind: "burst";
  readonly place: Place;
  readonly requests: readonly Request[];
  /** This long after the last request, all connections of the client's replica are reset. */
  readonly resetsAfterMs?: number;
}

export type Step = Fault | Burst | Moment & { readonly kind: "index query" };

/** The actors of this key are deleted now and then. */
export const DELETED_KEY = "d";
export const LASTING_KEYS = ["a", "b", "c"] as const;
export const PLACES: readonly Place[] = (["plain", "events", "rows"] as const)
  .flatMap((kind) => [...LASTING_KEYS, DELETED_KEY].map((key) => ({ kind, key })));

/** The default of an ask. Shorter timeouts may expire in any weather. */
export const DEFAULT_TIMEOUT_MS = 5_000;

export function nameOf({ kind, key }: Place): string {
  return `${kind}/${key}`;
}

/** A burst without each of its requests. */
export function simplify(step: Step): Step[] {
  if (step.kind !== "burst" || step.requests.length === 1) return [];
  return step.requests.map((_, index) => ({ ...step, requests: step.requests.toSpliced(index, 1) }));
}

type Traits = { readonly setup: ReplicasSetup; readonly hasLargeMessages?: boolean };

export function drawBurst(dice: Dice, name: string, traits: Traits): Omit<Burst, keyof Moment> {
  const { weather, delayMs, store } = traits.setup;
  const place = dice.pick(PLACES);
  const shape = weather === "resets" ? dice.mostly("plain", 0.2, ["flood", "cut off", "cut off"]) : "plain";
  const count = shape === "flood" ? 24 : dice.pick([1, 2, 4, 8]);
  const requests = dice.times(count, (index) => drawRequest(dice, `${name}r${index}`, place, traits));
  if (shape === "plain") return { kind: "burst", place, requests };
  if (shape === "flood") {
    // A flood fills the buffers of a connection before that is reset.
    const large = requests.map((request) => ({ ...request, paddingBytes: 20_000, pauseMs: 0.01 }));
    return { kind: "burst", place, requests: large, resetsAfterMs: 0 };
  }
  // These calls lose their connection while they are being stored, and run out of time before they can be resent.
  const resetsAfterMs = delayMs + dice.below(store!.delayMs);
  const haste = { isKeyed: true, tellsWith: undefined, pauseMs: 0 };
  const hasty = requests.map((one) => ({ ...one, ...haste, timeout: resetsAfterMs + 1 + dice.below(2 * delayMs) }));
  return { kind: "burst", place, requests: hasty, resetsAfterMs };
}

export function drawRequest(dice: Dice, id: string, place: Place, { setup, hasLargeMessages }: Traits): Request {
  const change = dice.chance(0.75) ? drawChange(dice, id, place, setup) : undefined;
  const timeout = dice.chance(0.25) ? 1 + dice.below(dice.pick([10, 10, 60, 1_000])) : DEFAULT_TIMEOUT_MS;
  const mayTell = change !== undefined && timeout === DEFAULT_TIMEOUT_MS;
  const isKeyed = dice.chance(0.3);
  const drawRepeat = () => ({ afterMs: dice.pick([0, 5, 50, 1_000, 4_000, 10_000]), from: dice.below(60) });
  return {
    id,
    ...change && { change },
    // Only an async handler can read a whole collection for the archive.
    isAsync: dice.chance(0.3) || (place.kind === "rows" && change?.deletes === true),
    tellsWith: dice.mostly(undefined, mayTell ? 0.15 : 0, ["doSend", "trySend"]),
    isKeyed,
    timeout,
    paddingBytes: hasLargeMessages && dice.chance(0.15) ? 70_000 : 0,
    repeats: dice.times(isKeyed ? dice.below(3) : 0, drawRepeat),
    isRepeatedLast: isKeyed && dice.chance(0.2),
    pauseMs: dice.mostly(0, 0.5, [1, 5, 30]),
  };
}

function drawChange(dice: Dice, id: string, place: Place, { isPatient }: ReplicasSetup): Change {
  const receiver = dice.pick(PLACES);
  // A deletion must often find a timer.
  const timerShare = place.key === DELETED_KEY ? 0.5 : 0.15;
  const ms = dice.chance(0.85) ? dice.pick([0, 20, 1_000, 8_000, isPatient ? 70_000 : 300]) : null;
  const timer = { name: dice.pick([id, "shared", undefined]), ms, isRepeated: ms !== 70_000 && dice.chance(0.25) };
  return {
    fate: dice.mostly("ok", 0.45, ["reject", "throw", "reject if odd", "throw if odd"]),
    tells: dice.times(dice.pick([0, 0, 0, 1, 3]), () => ({ ...receiver, ...drawHandling(dice) })),
    ...dice.chance(timerShare) && { timer: { ...timer, ...drawHandling(dice) } },
    ...dice.chance(0.04) && { start: dice.pick(["by key", "with reply"]) },
    ...dice.chance(0.1) && { tellsMemory: dice.mostly("ok", 0.2, ["flaky"]) },
    ...place.key === DELETED_KEY && dice.chance(0.25) && { deletes: true },
  };
}

function drawHandling(dice: Dice): Handling {
  const fate = dice.mostly("ok", 0.15, ["flaky", "flaky", "reject"]);
  // These are just enough, because only the failures of the handler count.
  return { isAsync: dice.chance(0.25), fate, tries: dice.pick([Infinity, fate === "flaky" ? 2 : 1]) };
}
