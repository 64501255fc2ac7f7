/**
 * The kinds of plans: bursts in any weather, dense traffic through one fault, and a single process.
 * @module
 */

import { LEASE_MS, PAGE_ROWS } from "../../../../src/keyed/limits.ts";
import { type Dice, isDense } from "../runner/dice.ts";
import { drawFault, type Fault, type StoreFailure } from "../world/faults.ts";
import { CHAOS_TO_MS, drawFaults, drawMoment, drawSetup, type Moment, type ReplicasSetup } from "../world/weather.ts";
import { type Burst, DEFAULT_TIMEOUT_MS, drawBurst, drawRequest, PLACES, type Step } from "./plan.ts";

type Scene = { readonly setup: ReplicasSetup; readonly steps: Step[] };

const DENSE_FAULT_AT = 3_000;
const ALONE_FAULTS = ["kill at commit", "leave all", "failing commits", "lost commits", "slow store"] as const;
const RUSH_FAULTS = ["failing commits", "lost commits", "failing reads"] as const;
const NEARLY_A_DAY_MS = 86_000_000;

export function draw(dice: Dice, seed: number): Scene {
  const setup = drawSetup(dice, seed);
  if (isDense(seed)) return drawTakeover(dice, { ...setup, idleTimeout: 120_000 });
  if (seed % 10 === 3) return drawRush(dice, setup, seed % 20 === 13 ? "leave" : dice.pick(RUSH_FAULTS));
  return seed % 10 === 6 ? drawAlone(dice, setup) : drawScattered(dice, setup, drawFaults(dice, setup));
}

function drawScattered(dice: Dice, setup: ReplicasSetup, faults: Fault[]): Scene {
  const traits = { setup, hasLargeMessages: dice.chance(0.2) };
  const bursts = dice.times(50, (index) => ({ ...drawMoment(dice, faults), ...drawBurst(dice, `b${index}`, traits) }));
  const loners = dice.times(8, (index) => drawLoner(dice, `l${index}`, drawMoment(dice, faults), setup));
  const queries = dice.times(6, (): Step => ({ kind: "index query", ...drawMoment(dice, faults) }));
  return { setup, steps: [...faults, ...bursts, ...loners, ...queries].sort((a, b) => a.at - b.at) };
}

/** One process has the store to itself. It is down for a day before the last repeats, or gets a flood of tells. */
function drawAlone(dice: Dice, { steadyHost: _, ...fleet }: ReplicasSetup): Scene {
  const setup: ReplicasSetup = { ...fleet, hosts: ["a"], entities: "alone", weather: "storm", isPatient: true };
  const faults = dice.times(8, (index) => {
    const fault = drawFault(dice, dice.pick(ALONE_FAULTS), 2_000 + 2_500 * index, fleet);
    return { ...fault, host: "a", ms: ["kill at commit", "leave all"].includes(fault.kind) ? 0 : 2_000 } as Fault;
  });
  const dayOff: Fault = { kind: "leave all", at: CHAOS_TO_MS + 5_000, host: "a", ms: NEARLY_A_DAY_MS };
  const flood = drawLoner(dice, "flood", momentAt(dice.pick(faults).at, 0), setup, 1.6 * PAGE_ROWS);
  return { setup, steps: [...drawScattered(dice, setup, faults).steps, dice.mostly(dayOff, 0.3, [flood])] };
}

/** A replica is away for longer than its lease. All replicas keep calling a few actors while its shards are taken. */
function drawTakeover(dice: Dice, setup: ReplicasSetup): Scene {
  const away = dice.below(3);
  const [at, host, ms] = [DENSE_FAULT_AT, setup.hosts[away]!, LEASE_MS + 6_000];
  // The replica learns only after its absence that its last commits were stored.
  const { delayMs } = setup.store!;
  const losses: Fault = { kind: "lost commits", at: at - delayMs, host, share: 1, isEverywhere: false, ms: delayMs };
  const loners = dice.times(40, (n) => drawLoner(dice, `l${n}`, momentAt(at - n * delayMs / 8, away), setup));
  const places = dice.times(6, () => dice.pick(PLACES));
  const bursts = dice.times(200, (index): Burst => {
    const place = dice.pick(places);
    const from = dice.pick([away, dice.below(setup.hosts.length)]);
    const { change, ...request } = drawRequest(dice, `b${index}`, place, { setup });
    // A change would hold up the reads on the former owner, which must not be answered from its stale state.
    const isRead = change === undefined || from === away;
    const plain = { ...request, tellsWith: undefined, repeats: [] };
    const requests = [isRead ? { ...plain, isKeyed: false, isRepeatedLast: false } : { ...plain, change }];
    const sentAt = index < 40 ? at - 1_400 + 20 * index : at + LEASE_MS - 2_000 + 35 * index;
    return { kind: "burst", ...momentAt(sentAt, from), place, requests };
  });
  return { setup, steps: [losses, { kind: dice.pick(["isolation", "pause"]), at, host, ms }, ...loners, ...bursts] };
}

/** All replicas keep calling while one leaves, or while some calls to the store fail. The store is fast enough. */
function drawRush(dice: Dice, fleet: ReplicasSetup, kind: "leave" | StoreFailure): Scene {
  const weather = kind === "leave" ? "calm" : "store";
  const setup: ReplicasSetup = { ...fleet, weather, clocks: "offset", store: { ...fleet.store!, delayMs: 8 } };
  const fault: Fault = kind === "leave"
    ? { kind, at: DENSE_FAULT_AT, host: "a", drainsFirst: false, timeout: 10_000, ms: null }
    : { kind, at: DENSE_FAULT_AT, host: "a", share: 0.3, isEverywhere: true, ms: 1_000 };
  const drawTime = () => momentAt(DENSE_FAULT_AT - 200 + dice.below(800), dice.below(60));
  const bursts = dice.times(300, (index): Burst => {
    const place = PLACES[index % 6 * 2]!;
    const request = drawRequest(dice, `b${index}`, place, { setup });
    // A tell ends in the former owner's mailbox, so that later messages could pass it.
    const tell = { ...request, tellsWith: dice.pick(["doSend", "trySend"]), timeout: DEFAULT_TIMEOUT_MS };
    return { kind: "burst", ...drawTime(), place, requests: [request.change && dice.chance(0.5) ? tell : request] };
  });
  return { setup, steps: [fault, ...bursts, ...dice.times(40, (n) => drawLoner(dice, `l${n}`, drawTime(), setup))] };
}

/** The only call to an actor, so no later message fires its timer. Its caller outwaits a takeover. */
function drawLoner(dice: Dice, id: string, moment: Moment, setup: ReplicasSetup, tellCount = 1): Burst {
  const place = { kind: dice.pick(PLACES).kind, key: id };
  const handling = { isAsync: false, fate: "ok", tries: 1 } as const;
  // The longest timer is due when its shard has long been dormant, and only an early one has time for that.
  const isLong = setup.isPatient && setup.weather === "calm" && moment.at < 5_000;
  const ms = dice.pick([0, 0, 20, isLong ? 115_000 : 1_000]);
  const timer = { ...handling, name: id, ms, isRepeated: dice.chance(0.3) && !isLong };
  const change = { fate: "ok", timer, tells: Array(tellCount).fill({ ...handling, kind: "rows", key: "b" }) } as const;
  const request = { ...drawRequest(dice, id, place, { setup }), change, timeout: 60_000, repeats: [] };
  return { kind: "burst", ...moment, place, requests: [request] };
}

function momentAt(at: number, from: number): Moment {
  return { at, from, waitsForMove: false };
}
