/**
 * Checks schedules with intervals and dates, and the cancellations of durable actors, while nodes, links and the store
 * fail.
 * @module
 */

import type { Checker, Plan } from "../runner/checker.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS } from "../world/replicas.ts";
import { REPLICAS_FAULTS } from "../world/weather.ts";
import { Errands } from "./errands.ts";
import { LAWS } from "./laws.ts";
import { Operator } from "./operator.ts";
import { draw, type Setup, type Step } from "./plan.ts";

export const schedules: Checker<Setup, Step> = {
  name: "schedules",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: {},
  faults: REPLICAS_FAULTS,
  lawsOfFaults: SHUTDOWN_LAWS,
  calls: ["Schedule.set", "Schedule.pause", "Schedule.resume", "Schedule.delete"],
  seeds: { gate: [12, 41, 45, 50, 90, 106, 108, 120], faultless: [12], slow: 200 },
  draw,
  play,
};

async function play(plan: Plan<Setup, Step>, history: History): Promise<void> {
  const { setup } = plan;
  const replicas = new Replicas(plan, history);
  const { fleet } = replicas;
  const operator = new Operator(replicas);
  const errands = new Errands(replicas);
  for (const step of plan.steps) {
    if (step.kind === "command") fleet.inProcess(step.at, setup.steadyHost!, (edge) => operator.enqueue(edge, step));
    else if (step.kind === "errand") errands.plan(step);
    else fleet.at(step.at, () => fleet.inject(step));
  }
  await replicas.play({
    host(entities) {
      errands.host(entities, setup);
      operator.host(entities, setup.atEachStart);
    },
    calmDown: (edge) => operator.calmDown(edge, setup.atEachStart),
    async read({ entities }) {
      const verdicts = [await operator.read(entities!), await errands.read(entities!)];
      return (judged) => verdicts.forEach((verdict) => verdict(judged));
    },
  });
}
