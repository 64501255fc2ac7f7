/**
 * The laws about steps, their messages and their undos.
 * @module
 */

import type { History } from "../runner/history.ts";
import { CLOCK_SPEEDS } from "../world/run.ts";
import type { End } from "./call_laws.ts";
import type { Law } from "./laws.ts";
import { isShielded, type Setup, type Task, tasksOf, triesOf } from "./plan.ts";
import { type Attempt, type Dossier, keyOf, type WorkflowRecord } from "./record.ts";

type Judged = History<Law>;

/** How much longer a timeout can take on the slowest clock. */
const CLOCK_DRIFT_MAX = 1 / Math.min(...CLOCK_SPEEDS);

/** Judges the attempts of a history by the ids that the ledgers have handled. */
export class StepJudge {
  readonly #history: Judged;
  readonly #record: WorkflowRecord;
  readonly #handled: Map<string, string[]>;

  constructor(history: Judged, record: WorkflowRecord, handled: readonly string[]) {
    this.#history = history;
    this.#record = record;
    this.#handled = Map.groupBy(handled, (id) => id);
  }

  /** The laws that hold however a workflow ends. */
  checkRepeats(): void {
    for (const [id, { length }] of this.#handled) {
      if (length > 1) this.#violate("a step's message is handled once", id, `is handled ${length} times`);
    }
    for (const attempts of Map.groupBy(this.#record.attempts, ({ id, isUndo }) => `${id} ${isUndo}`).values()) {
      const { id, isUndo } = attempts[0]!;
      const keys = new Set(attempts.map(({ idempotencyKey }) => idempotencyKey));
      if (attempts.length > 1) this.#history.cover("a step has one key");
      if (keys.size > 1) this.#violate("a step has one key", id, `has had ${keys.size}`);
      const storedSince = isUndo ? Infinity : this.#record.facts.get(id)?.since ?? Infinity;
      if (storedSince < Infinity) this.#history.cover("a stored step never runs again");
      for (const late of attempts.filter(({ began }) => began > storedSince)) {
        this.#violate("a stored step never runs again", id, `does on ${late.run.name}`);
      }
      if (attempts.filter(({ hasSucceeded }) => hasSucceeded).length < 2) continue;
      const dossier = this.#record.dossiers.get(keyOf(id))!;
      const task = dossier.job.actions.flatMap(tasksOf).find(({ name }) => id.endsWith(` ${name}`));
      const hasTimeout = task !== undefined && task.overrunMs !== null;
      if (hasTimeout || dossier.mayHaveGot("retry")) continue;
      if (this.#record.replicas.setup.weather === "calm") this.#violate("a shutdown repeats no step", id, "ran twice");
    }
  }

  /** The laws about the attempts after a cancellation or the timeout. */
  checkStops({ key, job, cancelledSince }: Dossier, { timeout }: Setup): void {
    const attempts = this.#record.attempts.filter((attempt) => attempt.key === key && !attempt.isUndo);
    if (attempts.length === 0) return;
    // The timeout has begun to count by the first attempt.
    const deadline = attempts[0]!.beganAt + (timeout ?? Infinity) * CLOCK_DRIFT_MAX;
    if (cancelledSince < Infinity) this.#history.cover("a cancellation ends the attempts");
    if (timeout !== null) this.#history.cover("no attempt begins after the timeout");
    const firstIrreversible = job.actions.findIndex((action) => tasksOf(action).some((task) => task.isIrreversible));
    for (const { id, began, beganAt, number, run } of attempts) {
      const task = job.actions.flatMap(tasksOf).find(({ name }) => id.endsWith(` ${name}`))!;
      if (isShielded(job, task) && !task.isIrreversible) continue;
      const position = job.actions.findIndex((action) => tasksOf(action).includes(task));
      const mayBeMarked = firstIrreversible >= 0 && (position >= firstIrreversible || job.repeats > 0);
      const text = `begins attempt ${number} on ${run.name}`;
      const isAllowed = task.hasUndo && number <= 10;
      if (began > cancelledSince && !isAllowed) this.#violate("a cancellation ends the attempts", id, text);
      if (beganAt <= deadline || task.hasUndo || mayBeMarked) continue;
      this.#violate("no attempt begins after the timeout", id, text);
    }
  }

  /** This holds however the workflow ends, even if it is terminated. */
  checkIrreversible(dossier: Dossier): void {
    const { key, job, isCancelled } = dossier;
    const law = "an irreversible step keeps the earlier ones";
    const keptCount = this.#keptCountOf(dossier);
    if (keptCount === undefined) return;
    if (isCancelled) this.#violate(law, key, "has accepted a cancel");
    for (const action of job.actions.slice(0, keptCount)) {
      const winner = action.is === "race" ? this.#record.valueOf(`${key} r0 ${action.name}`) : undefined;
      const kept = action.is === "call" ? [action] : tasksOf(action).filter(({ name }) => name === (winner ?? name));
      for (const { name } of kept) {
        this.#history.cover(law);
        if (this.#undosOf(`${key} r0 ${name}`).length > 0) this.#violate(law, `${key} r0 ${name}`, "is undone");
      }
    }
  }

  /** The laws about irreversible steps that have used up their tries. */
  checkHolds({ key, job, heldSteps, givenUp, retriedSince }: Dossier): void {
    const law = "an unknown effect is held";
    const attempts = this.#record.attempts.filter((attempt) => attempt.key === key);
    for (const [position, action] of job.actions.entries()) {
      const earlier = job.actions.slice(0, position);
      const earlierNames = earlier.flatMap((one) =>
        one.is === "call" ? one.name : tasksOf(one).map(({ name }) => name)
      );
      const mayUndo = [...earlier, action].some((one) =>
        one.is === "call" || tasksOf(one).some((task) => task.hasUndo)
      );
      for (const task of tasksOf(action).filter(({ isIrreversible }) => isIrreversible)) {
        const own = attempts.filter(({ id }) => id.endsWith(` ${task.name}`));
        if ([...heldSteps].some((step) => step.split("/").at(-1) === task.name)) {
          this.#history.cover(law);
          if (!mayUndo) this.#violate("only an undo needs a hold", own[0]!.id, "is held");
        }
        for (const { id, number, began } of own) {
          if (number > triesOf(task) && began < retriedSince) this.#violate(law, id, `begins attempt ${number}`);
          if (!givenUp.has(id)) continue;
          this.#history.cover("only an undo needs a hold");
          const round = id.slice(0, -task.name.length);
          const undone = earlierNames.find((name) => (this.#undosOf(round + name)[0]?.began ?? 0) > began);
          if (undone !== undefined) this.#violate(law, id, `is given up, and ${undone} is undone`);
        }
      }
    }
  }

  /** An accepted start leads to a run with its input, unless the kind lets a newer start replace it. */
  checkRestarts({ key, restarts }: Dossier, { rerun }: Setup): void {
    const ran = [...this.#handled.keys()].filter((id) => id.startsWith(`${key} restart `));
    for (const [id, earlier] of restarts) {
      this.#history.cover("a rerun is not lost");
      const isReplaced = (rerun === "wait" || rerun === "replace") && ran.some((other) => !earlier.includes(other));
      if (!ran.includes(id) && !isReplaced) this.#violate("a rerun is not lost", id, "has not run");
    }
  }

  /** The effects of a done workflow stay, and those of an undone one are all undone, in reverse order. */
  checkEffects(dossier: Dossier, end: End): void {
    const { key, job } = dossier;
    // `again` ends the chance to undo. Without a trace of the last round, it is unknown whether that has started.
    if (job.repeats > 0 && !this.#record.attempts.some(({ id }) => id.startsWith(`${key} r0 `))) return;
    const keptCount = end === "done" ? Infinity : this.#keptCountOf(dossier) ?? 0;
    for (const [position, action] of job.actions.entries()) {
      const id = `${key} r0 ${action.name}`;
      const fact = this.#record.valueOf(id);
      const isTold = action.is === "tell" && fact !== undefined;
      if (isTold) this.#history.cover("a tell arrives");
      if (isTold && !this.#handled.has(id)) this.#violate("a tell arrives", id, "is missing");
      for (const task of tasksOf(action)) {
        const isKept = position < keptCount && (action.is !== "race" || fact === task.name);
        this.#checkTask(`${key} r0 ${task.name}`, task, isKept);
      }
    }
    this.#checkUndoOrder(job.actions.filter(({ is }) => is === "step").map(({ name }) => `${key} r0 ${name}`));
  }

  /** The work of a called child stays if and only if its parent is done, or keeps it by an irreversible step. */
  checkChild({ key, parent }: Dossier, end: End, parentStatus: string | undefined): void {
    if (parent?.is !== "call" || !parent.id.includes(" r0 ")) return;
    const isUndone = this.#undosOf(parent.id).some(({ hasSucceeded }) => hasSucceeded);
    this.#history.cover("a child follows its parent");
    const caller = this.#record.dossiers.get(parent.key)!;
    const position = caller.job.actions.findIndex(({ name }) => parent.id.endsWith(` ${name}`));
    const isKept = parentStatus === "done" || position < (this.#keptCountOf(caller) ?? 0);
    if ((end === "done" && !isUndone) === isKept) return;
    const text = `${key} is ${end}, its call is ${isUndone ? "" : "not "}undone, and its parent is ${parentStatus}`;
    this.#history.violate("a child follows its parent", text, key, parent.key);
  }

  /** How many actions of the last round come before an irreversible step that has had its effect, if there is one. */
  #keptCountOf({ key, job }: Dossier): number | undefined {
    const hasEffect = ({ name, isIrreversible }: Task) =>
      isIrreversible &&
      this.#record.attempts.some(({ id, hasSucceeded }) => id === `${key} r0 ${name}` && hasSucceeded);
    const position = job.actions.findLastIndex((action) => tasksOf(action).some(hasEffect));
    return position < 0 ? undefined : position;
  }

  #checkTask(id: string, task: Task, isKept: boolean): void {
    const attempts = this.#record.attempts.filter((attempt) => attempt.id === id && !attempt.isUndo);
    const undos = this.#undosOf(id);
    const result = this.#record.valueOf(id);
    if (result !== undefined) {
      if (task.sends > 0 && attempts.length > 1) this.#history.cover("a step's message is handled once");
      if (undos.length > 0) this.#history.cover("an undo gets the result", "no step starts after its undo");
      for (let index = 0; index < task.sends; index++) {
        if (!this.#handled.has(`${id} #${index}`)) this.#violate("a step's message is handled once", id, "lacks one");
      }
      if (undos.some((undo) => undo.result !== result)) this.#violate("an undo gets the result", id, "has not");
    }
    if (isKept && undos.length > 0) this.#violate("a done workflow undoes nothing", id, "is undone");
    const hasEffect = attempts.some(({ hasSucceeded }) => hasSucceeded) || this.#handled.has(`${id} #0`);
    if (task.hasUndo && hasEffect) {
      this.#history.cover(isKept ? "a done workflow undoes nothing" : "each step is undone");
    }
    if (!isKept && task.hasUndo && hasEffect && !undos.some(({ hasSucceeded }) => hasSucceeded)) {
      this.#violate("each step is undone", id, "is not");
    }
    for (const late of attempts.filter(({ began }) => began > (undos[0]?.began ?? Infinity))) {
      this.#violate("no step starts after its undo", id, `does on ${late.run.name}`);
    }
  }

  #checkUndoOrder(ids: readonly string[]): void {
    let earlier: Attempt | undefined;
    for (const id of ids.filter((id) => this.#record.facts.has(id))) {
      const undos = this.#undosOf(id);
      const undone = undos.find(({ hasSucceeded }) => hasSucceeded);
      if (undone === undefined) continue;
      if (earlier !== undefined) this.#history.cover("undos run in reverse order");
      if (earlier !== undefined && earlier.began < undone.ended!) {
        this.#violate("undos run in reverse order", earlier.id, `is undone before ${id}`);
      }
      earlier = undos[0];
    }
  }

  #undosOf(id: string): Attempt[] {
    return this.#record.attempts.filter((attempt) => attempt.id === id && attempt.isUndo);
  }

  #violate(law: Law, id: string, text: string): void {
    this.#history.violate(law, `${id} ${text}`, keyOf(id));
  }
}
