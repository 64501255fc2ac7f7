/**
 * What careful and hasty operators share: their calls, their readers, and the laws about how an order ends.
 * @module
 */

import type { Entities } from "@cinema/cinema/durable";
import type { History } from "../runner/history.ts";
import type { Verdict } from "../world/replicas.ts";
import type { Desk, Failure } from "./desk.ts";
import type { Law } from "./laws.ts";
import type { Move, Order, Program, Verb } from "./plan.ts";
import { forkKeyOf } from "./predictions.ts";
import { Reader } from "./readers.ts";
import { Books, idStepOf, KINDS } from "./shop.ts";
import type { Sight } from "./views.ts";

export type Answer = boolean | Failure;

/** The step, undo or wait that a skip or a wake is meant for. */
export interface Target {
  readonly name: string;
  readonly isUndo: boolean;
}

/** The person who repairs one order. */
export abstract class Operator {
  readonly books: Books = new Books();
  protected readonly desk: Desk;
  protected readonly program: Program;
  protected readonly moves: readonly Move[];
  /** The answer to each move that was made. It is `"unknown"` until the call ends. */
  protected readonly answers: Map<Move, Answer> = new Map();
  /** The key of the order's latest workflow. */
  protected key: string;
  readonly #readers: Reader[] = [];
  /** For each accepted cancel, the runs that its key had before the call, and the number of attempts at its answer. */
  readonly #cancels: { readonly runs: readonly string[]; readonly attemptCount: number }[] = [];

  constructor(desk: Desk, { program, moves }: Order) {
    this.desk = desk;
    this.program = program;
    this.moves = moves;
    this.key = program.order;
  }

  /** Makes the moves. */
  abstract work(): Promise<void>;

  /** Judges the effect of the moves, when the faults have ended. */
  abstract review(): Promise<void>;

  /** Reads how the order has ended. */
  async read(): Promise<Verdict> {
    const sight = await this.look(this.key);
    return (history) => {
      this.#checkMoney(history, sight);
      this.#checkCancels(history);
      this.#checkIrreversible(history);
      for (const reader of this.#readers) reader.judge(history, this.possibleCount("delete") > 0);
    };
  }

  protected async look(key: string): Promise<Sight> {
    const ref = this.desk.edge.entities!.at(KINDS[this.program.kind], key);
    const [status, history] = await Promise.all([ref.status(), ref.history()]);
    const { runs, chargeCount, refunded } = this.books;
    return { status, history, counts: { runs: runs.size, charges: chargeCount, refunds: refunded.size } };
  }

  /** How many calls of these methods may have changed the workflow. */
  protected possibleCount(...verbs: Verb[]): number {
    return [...this.answers].filter(([{ verb }, answer]) => verbs.includes(verb) && mayHaveWorked(answer)).length;
  }

  protected openReader(move: Move): Reader {
    const reader = new Reader(this.desk, this.program, this.key, move);
    this.#readers.push(reader);
    reader.read(move.reader!);
    return reader;
  }

  protected async make(move: Move, target: Target): Promise<Answer> {
    const { id, verb, from } = move;
    const key = verb === "fork" ? forkKeyOf(move) : this.key;
    const call = { method: `WorkflowRef.${verb}`, id, subject: this.program.order, key, from };
    this.answers.set(move, "unknown");
    const runs = this.books.attempts.filter((run) => run.startsWith(`${key}@`));
    const answer = await this.desk.call(call, (entities) => this.#perform(entities, move, target));
    if (verb === "cancel" && answer === true) this.#cancels.push({ runs, attemptCount: this.books.attempts.length });
    this.answers.set(move, answer);
    return answer;
  }

  #perform(entities: Entities, move: Move, { name, isUndo }: Target): Promise<boolean> {
    const { id, verb, isExact, stage } = move;
    const ref = entities.at(KINDS[this.program.kind], this.key, verb === "start" ? { idempotencyKey: id } : {});
    switch (verb) {
      case "start":
        return ref.start(this.program);
      case "skip":
        return ref.skip(name, id, isExact ? { isUndo } : {});
      case "wake":
        return ref.wake(isExact ? name : undefined);
      case "cancel":
      case "terminate":
        return ref[verb](id);
      case "fork":
        return ref.fork(forkKeyOf(move), stage === null ? {} : { from: idStepOf(stage) });
      default:
        return ref[verb]();
    }
  }

  #checkCancels(history: History<Law>): void {
    for (const { runs, attemptCount } of this.#cancels) {
      if (runs.length > 0) history.cover("a cancelled run begins no step");
      const late = this.books.attempts.slice(attemptCount).find((run) => runs.includes(run));
      if (late !== undefined) history.violate("a cancelled run begins no step", `${late} does`, this.program.order);
    }
  }

  #checkIrreversible(history: History<Law>): void {
    const law = "an irreversible payment keeps the earlier ones";
    for (const run of this.books.markedRuns) {
      history.cover(law);
      if (this.books.earlyRefundRuns.has(run)) history.violate(law, `${run} has refunded one`, this.program.order);
    }
  }

  /** Checks the payments of the last run, whose history has their ids. */
  #checkMoney(history: History<Law>, { status, history: stored }: Sight): void {
    if (status.isTerminated || (status.kind !== "done" && status.kind !== "undone")) return;
    const { entries } = stored!;
    for (const { index, name, status: fate, isUndoSkipped } of entries.filter(({ name }) => name.startsWith("pay"))) {
      const balance = this.books.balanceOf(entries[index - 1]!.result as string);
      // An operator can skip a payment before it has charged anything.
      const isKept = status.kind === "done" ||
        index <= entries.findIndex(({ name }) => name === status.irreversibleStep);
      const isRight = isKept
        ? balance === 1 || (fate === "skipped" && balance === 0)
        : balance === 0 || (isUndoSkipped && balance === 1);
      history.cover("money balances");
      if (isRight) continue;
      const text = `${this.key} is ${status.kind}, and ${name} is ${fate} with a balance of ${balance}`;
      history.violate("money balances", text, this.program.order);
    }
  }
}

export function mayHaveWorked(answer: Answer | undefined): boolean {
  return answer === true || answer === "unknown";
}
