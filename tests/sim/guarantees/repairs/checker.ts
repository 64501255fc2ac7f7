/**
 * Checks the guarantees of repairs and of output. Workflows get stuck in steps, undos, sleeps and children, and
 * operators repair them from any replica, while nodes, links and the store fail.
 * @module
 */

import type { Entities } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { client, TOKEN } from "../../../src/observer/client.ts";
import { parkAll } from "../../../support/parking.ts";
import type { Checker, Plan } from "../runner/checker.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS, type Verdict } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { REPLICAS_FAULTS } from "../world/weather.ts";
import { Incidents } from "./bulk.ts";
import { CarefulOperator } from "./careful_operator.ts";
import { Desk } from "./desk.ts";
import { HastyOperator } from "./hasty_operator.ts";
import { EXCUSES, LAWS } from "./laws.ts";
import type { Operator } from "./operator.ts";
import { draw, isMishap, MISHAPS, type Setup, simplify, type Step, VERBS } from "./plan.ts";
import { Reporting, Reports } from "./reports.ts";
import { hostShop, KINDS, Parcels, UNDO_REJECTED } from "./shop.ts";

export const repairs: Checker<Setup, Step> = {
  name: "repairs",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: EXCUSES,
  faults: [...REPLICAS_FAULTS, ...MISHAPS],
  lawsOfFaults: [...SHUTDOWN_LAWS, "a failed repair takes effect at most once"],
  calls: [...VERBS.map((verb) => `WorkflowRef.${verb}`), "Schedule.trigger", "Schedule.backfill"],
  seeds: {
    gate: [350, 351, 356, 384, 406, 432, 454],
    faultless: [4],
    slow: 200,
    found: {
      98: "A skip of a call took effect although its commit had failed",
      218: "retry() returned true after a failing step had succeeded",
      70243: "A skip that terminate() had interrupted failed as unknown",
      70271: "delete() failed as not delivered, although it had deleted the workflow",
      248129: "A skip that had begun the next run returned false when its commit failed",
      253016: "A shard that had waited for the store to confirm its claim left a timer",
    },
  },
  draw,
  play,
  simplify,
};

const PATIENT = { timeout: 60_000 };
const WIND_UP_MS_MAX = 200_000;

async function play(plan: Plan<Setup, Step>, history: History): Promise<void> {
  const { setup } = plan;
  using _parking = setup.parksAll ? parkAll() : undefined;
  const replicas = new Replicas(plan, history);
  const desk = new Desk(replicas, plan.steps.filter(isMishap));
  const reporting = new Reporting(desk);
  const incidents = new Incidents(desk);
  const operators = new Map<string, Operator>();
  const working: Promise<void>[] = [];
  for (const step of plan.steps) {
    if (isMishap(step)) continue;
    if (step.kind === "order") {
      const operator = new (step.isCareful ? CarefulOperator : HastyOperator)(desk, step);
      operators.set(step.program.order, operator);
      replicas.at(step, () => working.push(operator.work()));
    } else if (step.kind === "incident") replicas.at(step, () => working.push(incidents.play(step)));
    else if ("daysAgo" in step) replicas.at(step, () => working.push(reporting.request(step)));
    else replicas.fleet.at(step.at, () => replicas.fleet.inject(step));
  }
  await replicas.play({
    host(entities, run) {
      hostShop(entities, run, setup, (order) => operators.get(order)!.books);
      reporting.host(entities, run, setup);
      incidents.host(entities, run);
    },
    isPlanned: ({ error }) => `${error} ${(error as Error).cause}`.includes(UNDO_REJECTED),
    async calmDown(edge) {
      await Promise.all(working);
      await Promise.all(operators.values().map((operator) => operator.review()));
      for (const { books } of operators.values()) books.acceptsRefunds = true;
      await cancelInBulk(replicas.fleet.up.find((run) => run !== edge)!.entities!);
      await windUp(edge, replicas);
    },
    read: (edge) => read(edge.entities!, [...operators.values()], reporting, incidents),
  });
}

async function listOpen(entities: Entities) {
  const lists = [KINDS.single, KINDS.repeatable, Parcels, Reports].map(async (kind) => {
    const open = await Array.fromAsync(entities.list(kind, { status: ["running", "undoing", "held"] }));
    return open.map(({ key }) => ({ key, kind: kind as typeof Parcels }));
  });
  return (await Promise.all(lists)).flat();
}

/** Cancels the running orders as the dashboard of a replica that hosts them does. */
async function cancelInBulk({ system }: Entities): Promise<void> {
  using page = observer(system, { history: false, control: true, token: TOKEN });
  const { post } = client(page, (promise) => promise);
  for (const { name: kind } of Object.values(KINDS)) {
    const { status, text } = await post({ action: "cancel", kind, filter: { status: "running" }, count: 1_000 });
    if (status !== 200) throw new Error(text);
  }
}

/** Cancels whatever is still stuck, so that the readers, the payments and the queues can be judged. */
async function windUp(edge: Run, replicas: Replicas): Promise<void> {
  const entities = edge.entities!;
  const deadline = replicas.now + WIND_UP_MS_MAX;
  for (let open; replicas.now < deadline && (open = await listOpen(entities)).length > 0; await edge.sleep(1_000)) {
    await Promise.allSettled(
      open.filter(({ kind }) => kind !== Reports).map(async ({ kind, key }) => {
        const ref = entities.at(kind, key);
        await ref.cancel("Wound up");
        const status = await ref.status();
        if (status.kind === "running" && status.irreversibleStep !== undefined) await ref.terminate("Wound up");
        await ref.resume();
        await ref.retry();
      }),
    );
  }
}

async function read(
  entities: Entities,
  operators: readonly Operator[],
  reporting: Reporting,
  incidents: Incidents,
): Promise<Verdict> {
  const open = await listOpen(entities);
  const queues = await Promise.all(Object.values(KINDS).map((kind) => entities.queue(kind, PATIENT)));
  const verdicts = await Promise.all([...operators.map((operator) => operator.read()), incidents.read(entities)]);
  return (history) => {
    history.cover("a repaired workflow ends", "no slot leaks");
    for (const { key } of open) history.violate("a repaired workflow ends", `${key} has not ended`, key.split("f")[0]!);
    for (const { running, waiting, idle = 0, delayed = 0, runningKeys } of queues) {
      if (running + waiting + idle + delayed === 0) continue;
      const text = `${running} run, ${waiting} wait, ${idle} are idle, and ${delayed} are delayed`;
      history.violate("no slot leaks", text, ...runningKeys);
    }
    for (const verdict of verdicts) verdict(history);
    reporting.judge(history);
  };
}
