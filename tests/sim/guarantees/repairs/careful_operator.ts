/**
 * An operator who makes one call at a time, so that the model can predict each answer and each effect.
 * @module
 */

import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { CHAOS_TO_MS } from "../world/weather.ts";
import { isUnderWay, type State, UNSTARTED } from "./model.ts";
import { Operator, type Target } from "./operator.ts";
import type { Move } from "./plan.ts";
import { predict } from "./predictions.ts";
import { payStepOf, runIdOf } from "./shop.ts";
import { describeSight, describeState, type Sight, stuckEntryOf } from "./views.ts";

/** No move is made after this time, which keeps a history short. */
const LAST_MOVE_MS = CHAOS_TO_MS + 8_000;
/** Longer than the longest backoff of a delivery. */
const PATIENT_MS = 100_000;
const LOOK_MS = { first: 60, longest: 2_000 } as const;
/** Without faults, a reader has found its run by then. */
const READER_BOUND_MS = 500;

export class CarefulOperator extends Operator {
  #state: State = { ...UNSTARTED, key: this.key };
  /** The state before a call that has failed, and that may or may not have been applied. */
  #stateIfLost: State | undefined;
  #sight: Sight | undefined;

  async work(): Promise<void> {
    const { replicas } = this.desk;
    for (const move of this.moves) {
      await replicas.sleep(move.afterMs);
      if (replicas.now > LAST_MOVE_MS || !await this.#play(move)) return;
    }
  }

  async review(): Promise<void> {
    const { history, replicas } = this.desk;
    const states = [this.#state, this.#stateIfLost ?? []].flat();
    if (states.some(({ isBehind }) => isBehind)) return;
    const law = this.#stateIfLost ? "a failed repair takes effect at most once" : "a repair takes effect once";
    history.cover(law);
    if (await this.#reaches(states, replicas.now + PATIENT_MS)) return;
    const expected = states.map((state) => `"${describeState(this.program, state)}"`).join(" or ");
    history.violate(law, `${this.key} is "${this.#seen}", and not ${expected}`, this.program.order);
  }

  get #seen(): string | undefined {
    return this.#sight && describeSight(this.program, this.#sight, this.#state);
  }

  #shows(state: State): boolean {
    const { program } = this;
    return this.#sight !== undefined && describeSight(program, this.#sight, state) === describeState(program, state);
  }

  /** Returns whether the workflow is at rest in a known state, so that the next move can follow. */
  async #play(move: Move): Promise<boolean> {
    const { history } = this.desk;
    const before = this.#state;
    const predicted = predict(this.program, before, move);
    if (predicted === undefined) return true;
    if (move.reader !== null && before.phase !== "none") await this.#read(move, move.reader.leadMs);
    const sentAt = this.desk.replicas.now;
    const answer = await this.make(move, this.#target);
    if (answer === "not-delivered") return true;
    this.#state = predicted.state;
    // A new owner lifts the hold of an undo to retry it, and a pause can come before that attempt.
    const pausesHeldUndo = move.verb === "pause" && before.phase === "undoing" &&
      this.program.stages[before.stage]!.undoObstacle === "rejected";
    if (pausesHeldUndo && !this.desk.isQuiet(sentAt, this.desk.replicas.now)) {
      this.#state = { ...this.#state, isBehind: true };
    }
    if (answer === "unknown") return await this.#hasArrived(before);
    history.cover("an answer is true");
    history.count(`answered ${move.verb} ${answer}`);
    if (answer !== predicted.answer) {
      const text = `${move.verb} as ${move.id} says ${answer} when "${describeState(this.program, before)}"`;
      history.violate("an answer is true", text, this.program.order);
    }
    return this.#state.isBehind || await this.#reaches([this.#state], LAST_MOVE_MS);
  }

  /** A call that has failed may still arrive. So the operator goes on only after seeing its effect. */
  async #hasArrived(before: State): Promise<boolean> {
    const after = this.#state;
    const looksSame = describeState(this.program, before) === describeState(this.program, after);
    this.#stateIfLost = before;
    if (looksSame || before.isBehind || after.isBehind || !await this.#reaches([after], LAST_MOVE_MS)) return false;
    this.desk.history.cover("a failed repair takes effect at most once");
    this.#stateIfLost = undefined;
    return true;
  }

  /** Looks at the workflow until it is in one of these states, or the deadline has passed. */
  async #reaches(states: readonly State[], deadline: number): Promise<boolean> {
    const { history, replicas } = this.desk;
    for (let ms: number = LOOK_MS.first; replicas.now < deadline; ms = Math.min(2 * ms, LOOK_MS.longest)) {
      await replicas.sleep(ms);
      for (const state of states) {
        const earlier = this.#seen;
        this.#sight = await this.look(state.key).catch(ignore("The operator looks again")) ?? undefined;
        if (this.#seen !== earlier) history.note(this.program.order, `shows ${state.key} as ${this.#seen}`);
        if (!this.#shows(state)) continue;
        this.key = state.key;
        return true;
      }
    }
    return false;
  }

  async #read(move: Move, leadMs: number): Promise<void> {
    const { replicas } = this.desk;
    const openedAt = replicas.now;
    const reader = this.openReader(move);
    await replicas.sleep(leadMs);
    const firstId = this.#sight?.history?.entries[0]?.result as string | undefined;
    const isCurrent = isUnderWay(this.#state) && !this.#state.hasNextRun && !this.#state.isBehind;
    const isBound = leadMs > READER_BOUND_MS && this.desk.isQuiet(openedAt, replicas.now);
    if (firstId !== undefined && isCurrent && isBound) reader.expect(runIdOf(this.key, firstId));
  }

  /** Where the workflow is not stuck, the operator aims at its first payment. */
  get #target(): Target {
    const { phase } = this.#state;
    const name = phase === "delayed" ? "delay" : this.#sight && stuckEntryOf(this.#sight)?.name;
    return { name: name ?? payStepOf(0), isUndo: phase === "undoing" };
  }
}
