/**
 * An operator whose calls race with each other and with the workflow's code. No model predicts the outcome, so the laws
 * only demand that each effect has a call that may have caused it.
 * @module
 */

import { mayHaveWorked, Operator } from "./operator.ts";
import { payStepOf } from "./shop.ts";

export class HastyOperator extends Operator {
  async work(): Promise<void> {
    const calls: Promise<unknown>[] = [];
    for (const move of this.moves) {
      await this.desk.replicas.sleep(move.afterMs);
      // The reader of a key that never starts would wait for good.
      const isStarted = [...this.answers].some(([{ verb }, answer]) => verb === "start" && answer === true);
      if (move.reader !== null && isStarted) this.openReader(move);
      const name = move.verb === "wake" ? "sleep" : payStepOf(move.stage ?? 0);
      calls.push(this.make(move, { name, isUndo: move.from % 2 === 0 }));
    }
    await Promise.all(calls);
  }

  async review(): Promise<void> {
    const { history } = this.desk;
    const { order } = this.program;
    const stored = JSON.stringify(await this.look(order));
    for (const [{ id, verb }, answer] of this.answers) {
      if (!stored.includes(id) || mayHaveWorked(answer)) continue;
      history.violate("an answer is true", `${verb} as ${id} says ${answer}, but has left a trace`, order);
    }
    const allowed = this.possibleCount("start", "rerun");
    history.cover("no run is added");
    if (this.books.runs.size <= allowed) return;
    history.violate("no run is added", `${order} has run ${this.books.runs.size} times for ${allowed} calls`, order);
  }
}
