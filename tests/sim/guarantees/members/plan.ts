/**
 * Draws faults and busy nodes, and changes of names around each of them.
 * @module
 */

import type { Dice } from "../runner/dice.ts";
import { drawFault, type Fault, FAULTS } from "../world/faults.ts";
import type { FleetSetup } from "../world/setup.ts";

interface Placed {
  readonly at: number;
  readonly host: string;
}

/** A host registers an actor under a name, unregisters it, stops it, or calls the name. */
export type NameStep = Placed & { readonly kind: "register" | "unregister" | "stop" | "call"; readonly name: string };

/** A host replaces the names of its last crowd with `size` new registrations. All crowds use the same names. */
export type Crowd = Placed & { readonly kind: "crowd"; readonly size: number };

/** A host gets `count` messages whose handlers each block the event loop for `ms`. */
export type Backlog = Placed & { readonly kind: "backlog"; readonly ms: number; readonly count: number };

export type Step = Fault | NameStep | Crowd | Backlog | Placed & { readonly kind: "forget members" };

/** The group has at most one actor on each host, and the team is a group with any number. */
export const NAMES = ["x", "y", "z", "group"] as const;
export const TEAM = "team";

export function draw(dice: Dice, seed: number): { setup: FleetSetup; steps: Step[] } {
  const hosts = ["a", "b", "c", "d", "e", "f"].slice(0, dice.pick([3, 4, 4, 6]));
  const setup: FleetSetup = { hosts, delayMs: dice.pick([1, 5, 30]), entities: "none", hasServers: false };
  if (seed % 20 === 19) return { setup: { ...setup, seeds: ["a"] }, steps: drawSeedlessSplit(dice, hosts) };
  const kinds = dice.some([...FAULTS, "leave", "leave", "backlog", "backlog"]);
  const steps: Step[] = [];
  let at = 5_000;
  for (let left = 2 + dice.below(7); left > 0; left--) {
    at += dice.pick([0, 20, 400, 3_000, 12_000]);
    steps.push(drawTrouble(dice, dice.pick(kinds), at, setup), ...dice.times(4, () => drawNameChange(dice, at, hosts)));
  }
  return { setup, steps: seed % 3 === 0 ? [...steps, ...drawBustle(dice, steps, hosts)] : steps };
}

/** The only seed dies for good, so the sides of a long partition must find each other again by themselves. */
function drawSeedlessSplit(dice: Dice, [seed, host, ...others]: readonly string[]): Step[] {
  return [
    { kind: "kill", at: 5_000, host: seed!, isSilent: dice.chance(0.5), ms: null },
    { kind: "partition", at: 8_000, host: host!, from: others, isOneWay: false, ms: dice.pick([25_000, 60_000]) },
    ...dice.times(8, () => drawNameChange(dice, 20_000, [host!, ...others])),
  ];
}

/** Draws calls, a team, a quick restart, contested names, and more names than a page or a log of removals holds. */
function drawBustle(dice: Dice, around: readonly Step[], hosts: readonly string[]): Step[] {
  const place = () => ({ at: dice.pick(around).at + dice.pick([0, 300, 20_000]), host: dice.pick(hosts) });
  const { at, host } = place();
  const sizes = dice.pick([[], [5], [1_100], [1_100, 0]]);
  return [
    ...dice.times(12, () => ({ ...drawNameChange(dice, dice.pick(around).at, hosts), name: TEAM })),
    ...dice.times(20, (): Step => ({ kind: "call", ...place(), name: dice.pick([...NAMES, TEAM]) })),
    ...dice.times(3, (): Step => ({ kind: "forget members", ...place() })),
    { kind: "kill", ...place(), isSilent: true, ms: 0 },
    ...hosts.map((host): Step => ({ kind: "crowd", at, host, size: 40 })),
    ...sizes.map((size, round): Step => ({ kind: "crowd", at: at + (round + 1) * 2_000, host, size })),
  ];
}

function drawTrouble(dice: Dice, kind: (Fault | Backlog)["kind"], at: number, setup: FleetSetup): Fault | Backlog {
  if (kind === "backlog") {
    return { kind, at, host: dice.pick(setup.hosts), ms: dice.pick([200, 600, 1_000]), count: dice.pick([1, 8, 40]) };
  }
  const fault = drawFault(dice, kind, at, setup);
  // A host that starts again is found to have ended without any detection of failures.
  return fault.kind === "kill" && dice.chance(0.4) ? { ...fault, ms: null } : fault;
}

function drawNameChange(dice: Dice, around: number, hosts: readonly string[]): NameStep {
  return {
    kind: dice.pick(["register", "register", "register", "unregister", "stop"]),
    at: around + dice.pick([-1_000, -20, 0, 20, 1_000, 6_000]),
    host: dice.pick(hosts),
    name: dice.pick(NAMES),
  };
}
