import type { Checker } from "../runner/checker.ts";
import { FAULTS } from "../world/faults.ts";
import { Fleet, FLEET_LAWS } from "../world/fleet.ts";
import { Desks } from "./desks.ts";
import { AFTERMATH_MS, EXCUSES, LAWS } from "./laws.ts";
import { Ledger } from "./ledger.ts";
import { judgeOrder, judgeOwners } from "./order.ts";
import { judgeOutcomes } from "./outcomes.ts";
import { draw, type Setup, simplify, type Step } from "./plan.ts";
import { Senders } from "./senders.ts";

/** Sends random messages on every path between processes while faults happen, and accounts for each of them. */
export const messages: Checker<Setup, Step> = {
  name: "messages",
  laws: { ...LAWS, ...FLEET_LAWS },
  lawsOfFaults: ["a pool skips a suspect node"],
  excuses: EXCUSES,
  faults: [...FAULTS, "failing reads", "stop desk"],
  seeds: {
    gate: [
      ...[5001, 5002, 5009, 5011, 5014, 5016, 5030, 5039, 5041, 5061, 5062, 5090, 5092, 5113, 5124, 5129, 5137],
      ...[15, 75, 85, 95, 125, 175, 185, 195],
    ],
    faultless: [1],
    slow: 300,
    found: {
      1: "A tell by key that had waited for room was handled, and also a dead letter",
      9: "A receiver that ignores its count of bounces lets a message overtake one that it has sent back",
      250297: "A large call by key waited for ever behind an ask that had timed out on a lost connection",
    },
  },
  draw,
  simplify,
  async play({ seed, setup, steps }, history) {
    const ledger = new Ledger(history);
    const desks = new Desks(setup, ledger);
    const senders = new Senders(ledger, history);
    const fleet = new Fleet(seed, setup, history, desks);
    for (const step of steps) {
      if (step.kind === "burst") {
        fleet.inProcess(step.at, step.host, (run) => senders.sendBurst(run, step));
      } else if (step.kind === "stop desk" || step.kind === "take name") {
        fleet.inProcess(step.at, step.host, (run) => desks.change(run, step, fleet.living));
      } else {
        fleet.at(step.at, () => fleet.inject(step));
      }
    }
    await fleet.play();
    await fleet.advance(AFTERMATH_MS);
    await senders.probeAllPaths(fleet);
    await fleet.close();
    const evidence = { setup, fleet, ledger, history };
    judgeOutcomes(evidence);
    judgeOrder(evidence);
    if (setup.entities === "with store") judgeOwners(evidence);
  },
};
