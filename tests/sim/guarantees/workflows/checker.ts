/**
 * Checks the guarantees of workflows, with their undos, queues and schedules: replicas run random programs while nodes,
 * links and the store fail.
 * @module
 */

import { ask, Rejection } from "@cinema/cinema";
import type { Entities, ListedWorkflow } from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { causesOf } from "../../../../src/durable/repair/causes.ts";
import { holdCauseOf } from "../../../../src/workflow/history/hold_causes.ts";
import { parkAll } from "../../../support/parking.ts";
import type { Checker, Plan } from "../runner/checker.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS, type Verdict } from "../world/replicas.ts";
import { CHAOS_TO_MS, REPLICAS_FAULTS } from "../world/weather.ts";
import { checkEnd, checkMessages, checkStart, isEnd } from "./call_laws.ts";
import { placeOrder } from "./clients.ts";
import { LAWS } from "./laws.ts";
import { draw, type Setup, simplify, type Step } from "./plan.ts";
import { checkLimits, checkSchedule, isPastFaults, TICK_SECONDS } from "./queue_laws.ts";
import { type Dossier, WorkflowRecord } from "./record.ts";
import { StepJudge } from "./step_laws.ts";
import { BUG, hostWorkflows, KINDS, LEDGERS, Ledgers, Reruns, Ticks, TIMES } from "./workflows.ts";

export const workflows: Checker<Setup, Step> = {
  name: "workflows",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: {},
  faults: REPLICAS_FAULTS,
  lawsOfFaults: [
    ...SHUTDOWN_LAWS,
    "a shutdown fails nothing",
    "a shutdown repeats no step",
    "a wait outlasts a failed read",
  ],
  calls: ["WorkflowRef.send", "WorkflowRef.ask"],
  seeds: {
    gate: [5001, 5008, 5021, 5028, 5030, 5032, 5036, 5045, 5062, 5094, 5098, 5106, 5107, 5156],
    faultless: [81, 82, 83, 99],
    found: {
      2087: "An unreceived message was reported as lost before a commit that then failed.",
      9036: "A process died while it committed the end of a workflow, and so never reported the unreceived messages.",
    },
    slow: 200,
  },
  draw,
  play,
  simplify,
};

const PATIENT = { timeout: 60_000 };
/** A queue with one slot can need minutes for all its jobs. */
const BACKLOG_MS_MAX = 400_000;

async function play(plan: Plan<Setup, Step>, history: History): Promise<void> {
  const { setup } = plan;
  using _parking = setup.parksAll ? parkAll() : undefined;
  const replicas = new Replicas(plan, history);
  const record = new WorkflowRecord(replicas);
  for (const step of plan.steps) {
    if (step.kind === "order") replicas.at(step, () => placeOrder(record, step));
    else replicas.fleet.at(step.at, () => replicas.fleet.inject(step));
  }
  await replicas.play({
    host(entities, run) {
      hostWorkflows(entities, run, record, setup);
      if (replicas.now > CHAOS_TO_MS) return;
      const rules = { cron: `*/${TICK_SECONDS} * * * * *`, missed: "all", busy: setup.busy } as const;
      entities.schedule(Ticks, "t").set(rules).catch(ignore("Each replica sets the schedule"));
    },
    isPlanned: (report) => isHeldByBug(report) || isInDoubt(report),
    reported(event) {
      if (event.kind === "held" && isHeldByBug(event)) record.dossiers.get(event.key)!.isBugFixed = true;
      if (event.kind === "held" && isInDoubt(event)) record.dossiers.get(event.key)!.heldSteps.add(event.step!);
      if (event.kind !== "delivery-failed" || event.isRetried) return;
      record.dossiers.get(event.key)?.reported.add(event.messageType);
    },
    async calmDown(edge) {
      const deadline = replicas.now + BACKLOG_MS_MAX;
      while (replicas.now < deadline && !await releaseBacklog(edge.entities!, record)) await edge.sleep(4_000);
      await edge.entities!.schedule(Ticks, "t").pause(PATIENT);
    },
    read: (edge) => read(edge.entities!, record, setup),
  });
}

function isHeldByBug({ error }: { readonly error: unknown }): boolean {
  return `${error}`.includes(BUG);
}

function isInDoubt({ error }: { readonly error: unknown }): boolean {
  return causesOf(error).some((cause) => cause instanceof Error && holdCauseOf(cause.message) === "unknown-effect");
}

/** A list reads only the store, so it wakes no workflow that has been forgotten. */
async function listAll(entities: Entities): Promise<ListedWorkflow[]> {
  const lists = [entities.list(KINDS.free), entities.list(KINDS.queued), entities.list(Reruns)];
  return (await Promise.all(lists.map((list) => Array.fromAsync(list)))).flat();
}

/** Releases only what is listed as paused or held, so that it repairs nothing. Returns whether all work is done. */
async function releaseBacklog(entities: Entities, record: WorkflowRecord): Promise<boolean> {
  const open = (await listAll(entities)).filter(({ status }) => !isEnd(status));
  const queue = await entities.queue(KINDS.queued, PATIENT);
  if (queue.isPaused && queue.pausedUntil === undefined) await entities.resumeQueue(KINDS.queued);
  for (const { key, isPaused, error } of open.filter(({ isPaused, status }) => isPaused || status === "held")) {
    const { kind, actions } = record.dossiers.get(key)!.job;
    const ref = entities.at(KINDS[kind], key);
    // Half of the steps whose effect is unknown fail by a skip, and the others at one more attempt.
    const isSkipped = holdCauseOf(error) === "unknown-effect" && actions.length % 2 === 0;
    if (isPaused) await ref.resume();
    else if (isSkipped) await ref.skip((await ref.status(PATIENT)).step!, new Rejection("It has had no effect"));
    else {
      record.noteRetry(key);
      await ref.retry();
    }
  }
  // After failed commits, the schedule's timer can wait a minute for its retry. A pause would drop the missed times.
  return open.length === 0 && isPastFaults(await ask(entities.at(Ledgers, TIMES)).ids({}, PATIENT));
}

async function read(entities: Entities, record: WorkflowRecord, setup: Setup): Promise<Verdict> {
  const statuses = new Map((await listAll(entities)).map(({ key, status }) => [key, status]));
  const idsOf = (key: string) => ask(entities.at(Ledgers, key)).ids({}, PATIENT);
  const handled = (await Promise.all(LEDGERS.map(idsOf))).flat();
  const times = await idsOf(TIMES);
  for (const { key, job } of record.dossiers.values()) {
    if (statuses.get(key) === "done") record.learn(await entities.at(KINDS[job.kind], key).result(PATIENT));
  }
  const { running, waiting, idle = 0, runningKeys } = await entities.queue(KINDS.queued, PATIENT);
  // A workflow that is terminated undoes nothing, and nor do the children that it has called.
  const mayBeTerminated = ({ key, parent }: Dossier): boolean =>
    parent === undefined
      ? record.dossiers.get(key)!.mayHaveGot("terminate") && statuses.get(key) !== "done"
      : parent.is === "call" && mayBeTerminated(record.dossiers.get(parent.key)!);
  return (history) => {
    const steps = new StepJudge(history, record, handled);
    for (const dossier of record.dossiers.values()) {
      const status = statuses.get(dossier.key);
      history.note(dossier.key, `is ${status}: ${JSON.stringify(dossier.job.actions)}`);
      checkStart(history, record, dossier, status);
      steps.checkRestarts(dossier, setup);
      steps.checkStops(dossier, setup);
      steps.checkIrreversible(dossier);
      steps.checkHolds(dossier);
      if (!isEnd(status)) continue;
      checkEnd(history, dossier, status, setup);
      checkMessages(history, record, dossier, status);
      if (mayBeTerminated(dossier)) continue;
      steps.checkEffects(dossier, status);
      steps.checkChild(dossier, status, statuses.get(dossier.parent?.key ?? ""));
    }
    const hasShutdown = record.replicas.fleet.troubles.some(({ kind }) => kind === "leave");
    if (setup.weather === "calm" && hasShutdown) {
      history.cover("a shutdown fails nothing", "a shutdown repeats no step");
    }
    steps.checkRepeats();
    checkLimits(history, record, setup);
    checkSchedule(history, times);
    history.cover("no slot leaks");
    if (running + waiting + idle === 0) return;
    history.violate("no slot leaks", `${running} run, ${waiting} wait, and ${idle} are idle`, ...runningKeys);
  };
}
