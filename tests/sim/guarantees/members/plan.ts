/**
 * Draws faults and busy nodes, and changes of names around each of them.
 * @module
 */

import type { Dice } from "../runner/dice.ts";
import { drawFault, type Fault, FAULTS } from "../world/faults.ts";
import type { FleetSetup } from "../world/setup.ts";

/** A host registers an actor under a name, unregisters it, or stops it. */
export interface NameChange {
  readonly kind: "register" | "unregister" | "stop";
  readonly at: number;
  readonly host: string;
  readonly name: string;
}

/** A host gets `count` messages whose handlers each block the event loop for `ms`. */
export interface Backlog {
  readonly kind: "backlog";
  readonly at: number;
  readonly host: string;
  readonly ms: number;
  readonly count: number;
}

export type Step = Fault | NameChange | Backlog;

/** The last one is the name of a group. */
export const NAMES = ["x", "y", "z", "group"] as const;

export function draw(dice: Dice): { setup: FleetSetup; steps: Step[] } {
  const hosts = ["a", "b", "c", "d", "e", "f"].slice(0, dice.pick([3, 4, 4, 6]));
  const setup: FleetSetup = { hosts, delayMs: dice.pick([1, 5, 30]), entities: "none", hasServers: false };
  const kinds = dice.some([...FAULTS, "leave", "leave", "backlog", "backlog"]);
  const steps: Step[] = [];
  let at = 5_000;
  for (let left = 2 + dice.below(7); left > 0; left--) {
    at += dice.pick([0, 20, 400, 3_000, 12_000]);
    steps.push(drawTrouble(dice, dice.pick(kinds), at, setup), ...dice.times(4, () => drawNameChange(dice, at, hosts)));
  }
  return { setup, steps };
}

function drawTrouble(dice: Dice, kind: (Fault | Backlog)["kind"], at: number, setup: FleetSetup): Fault | Backlog {
  if (kind === "backlog") {
    return { kind, at, host: dice.pick(setup.hosts), ms: dice.pick([200, 600, 1_000]), count: dice.pick([1, 8, 40]) };
  }
  const fault = drawFault(dice, kind, at, setup);
  // A host that starts again is found to have ended without any detection of failures.
  return fault.kind === "kill" && dice.chance(0.4) ? { ...fault, ms: null } : fault;
}

function drawNameChange(dice: Dice, around: number, hosts: readonly string[]): NameChange {
  return {
    kind: dice.pick(["register", "register", "register", "unregister", "stop"]),
    at: around + dice.pick([-1_000, -20, 0, 20, 1_000, 6_000]),
    host: dice.pick(hosts),
    name: dice.pick(NAMES),
  };
}
