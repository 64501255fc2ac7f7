/**
 * Plays one random history of a kind with default options or `handover`, in virtual time.
 *
 * `lives.ts`, `writes.ts` and `searches.ts` state what must hold during the faults. After the faults, each key must
 * have one actor that all nodes reach and list, and each close must end.
 *
 * @module
 */

import { setLogger } from "../../../mod.ts";
import { CLOSE_TIMEOUT_MS, Disturbances } from "./disturbances.ts";
import { Fleet, SEED } from "./fleet.ts";
import { FRONT, Scene } from "./scene.ts";
import { Workload } from "./workload.ts";

const DISTURBANCE_COUNT = 14;
const GAPS_MS = [0, 3, 30, 250, 1_000, 2_500, 5_000];
const CONVERGENCE_TIMEOUT_MS = 120_000;

export interface HistoryOutcome {
  readonly violations: readonly string[];
  readonly trace: readonly string[];
  readonly movedStates: number;
  readonly answeredSearches: number;
}

/** Plays the history of a seed. The same seed always gives the same outcome. */
export async function playHistory(seed: number): Promise<HistoryOutcome> {
  const scene = new Scene(seed);
  const workload = new Workload(scene);
  const fleet = new Fleet(workload);
  setLogger(({ code, message }) => scene.note(`${code}: ${message}`));
  try {
    await disturb(fleet, workload);
    await settle(fleet, workload);
  } catch (error) {
    scene.report(`The history is stuck while ${fleet.running.map(({ id, stage }) => `${id} is ${stage}`)}: ${error}`);
  } finally {
    setLogger(undefined);
  }
  workload.writes.check();
  workload.searches.check();
  const { violations, trace } = scene;
  return { violations, trace, movedStates: workload.lives.movedStates, answeredSearches: workload.searches.answered };
}

async function disturb(fleet: Fleet, workload: Workload): Promise<void> {
  const { sim, random, hasSingleSeed } = workload.scene;
  const disturbances = new Disturbances(fleet, workload);
  await fleet.start(hasSingleSeed ? SEED : FRONT);
  await sim.until(() => fleet.up.length === 1);
  await fleet.start(hasSingleSeed ? FRONT : undefined);
  // Otherwise the next node could count as apart, which would excuse much of the history.
  if (hasSingleSeed) await sim.until(() => fleet.up.length === 2);
  await fleet.start();
  await sim.advance(2_000);
  for (let count = 0; count < DISTURBANCE_COUNT; count++) {
    await disturbances.next();
    await disturbances.advance(random.pick(GAPS_MS));
  }
  await disturbances.end();
}

async function settle(fleet: Fleet, workload: Workload): Promise<void> {
  const { sim, level } = workload.scene;
  await sim.until(() => fleet.hasConverged, CONVERGENCE_TIMEOUT_MS);
  // The last moves must finish, and the leases of dead nodes must expire.
  await sim.advance(level === "planned" ? 3_000 : 12_000);
  workload.isSending = false;
  await sim.advance(3_000);
  await sim.run(workload.checkKeys(fleet.up.map(({ entities }) => entities!)));
  await sim.run(Promise.all(fleet.up.map((member) => fleet.close(member))), CLOSE_TIMEOUT_MS);
}
