/**
 * The workflows under test, which interpret their input, and the books of the provider that their steps charge.
 * @module
 */

import { Rejection } from "@cinema/cinema";
import { type Entities, type StepContext, type Workflow, workflow, type WorkflowContext } from "@cinema/cinema/durable";
import type { Run } from "../world/run.ts";
import type { Program, Setup, Stage } from "./plan.ts";

/** The id of a run, and what its own steps have written. Each chunk is that id, a space and the step's name. */
export interface Result {
  readonly run: string;
  readonly chunks: readonly string[];
}

export const KINDS: Readonly<Record<Program["kind"], Workflow<Program, Result>>> = {
  single: workflow<Program, Result>("single"),
  repeatable: workflow<Program, Result>("repeatable"),
};
/** A child that never ends by itself. */
export const Parcels: Workflow<void, void> = workflow<void, void>("parcel");

export const DAY_MS = 86_400_000;
/** The words with which the error of each obstacle begins. */
export const PROVIDER = "The provider";
export const UNDO_REJECTED = "The provider refuses this refund";
const FLAP_MS = 4_000;

/** What the provider has seen of one order. It obeys idempotency keys, and a refund blocks a late charge. */
export class Books {
  /** The idempotency keys of the first step, of which each run has its own. */
  readonly runs: Set<string> = new Set();
  readonly refunded: Set<string> = new Set();
  /** The id of the run of each attempt after the first step, in order. */
  readonly attempts: string[] = [];
  /** The runs that have attempted their irreversible payment, and those that have tried to refund an earlier one. */
  readonly markedRuns: Set<string> = new Set();
  readonly earlyRefundRuns: Set<string> = new Set();
  /** For each payment, the idempotency keys with which it was charged. */
  readonly #charges: Map<string, Set<string>> = new Map();
  /** Whether the obstacles of the undos are gone. */
  acceptsRefunds = false;

  get chargeCount(): number {
    return this.#charges.values().reduce((sum, keys) => sum + keys.size, 0);
  }

  charge(payment: string, idempotencyKey: string): void {
    if (this.refunded.has(payment)) return;
    this.#charges.set(payment, (this.#charges.get(payment) ?? new Set<string>()).add(idempotencyKey));
  }

  /** How many times the customer is left to pay. */
  balanceOf(payment: string): number {
    return Math.max(0, (this.#charges.get(payment)?.size ?? 0) - Number(this.refunded.has(payment)));
  }

  get balance(): number {
    return this.#charges.keys().reduce((sum, payment) => sum + this.balanceOf(payment), 0);
  }
}

export function hostShop(entities: Entities, run: Run, setup: Setup, booksOf: (order: string) => Books): void {
  const code = (program: Program, ctx: WorkflowContext<Program>) => fulfil(program, ctx, run, booksOf(program.order));
  const options = {
    idleTimeout: setup.idleTimeout,
    strict: true,
    delay: ({ isDelayed }: Program) => isDelayed ? DAY_MS : 0,
    queue: { ...setup.queue, group: ({ order }: Program) => order },
  };
  entities.host(KINDS.single, code, options);
  entities.host(KINDS.repeatable, code, { ...options, rerun: "wait" });
  entities.host(Parcels, (_, { sleep }) => sleep(DAY_MS), { strict: true });
}

/** The name of the step with which a stage begins. Its result is the id of the stage's payment or child. */
export function idStepOf(stage: number): string {
  return `id${stage}`;
}

export function payStepOf(stage: number): string {
  return `pay${stage}`;
}

async function fulfil(program: Program, ctx: WorkflowContext<Program>, host: Run, books: Books): Promise<Result> {
  const firstId = await ctx.step("run", ({ idempotencyKey }) => {
    books.runs.add(idempotencyKey);
    return idempotencyKey;
  });
  const run = runIdOf(ctx.key, firstId);
  const results: string[] = [];
  const { irreversibleStage = Infinity } = program;
  let nextStage = 0;
  for (const [index, stage] of program.stages.entries()) {
    const id = await ctx.step(idStepOf(index), ({ idempotencyKey }) => {
      books.attempts.push(run);
      return idempotencyKey;
    });
    if (stage.is === "sleep") await ctx.sleep(DAY_MS);
    else if (stage.is === "call") await ctx.call(Parcels, `${ctx.key}/${id}`, undefined);
    else {
      const payment = { id, stage, host, books };
      const chunk = `${run} ${payStepOf(index)}`;
      const attempt = (step: StepContext) => {
        books.attempts.push(run);
        if (index === irreversibleStage) books.markedRuns.add(run);
        return pay(payment, chunk, step);
      };
      const undo = () => {
        if (index < irreversibleStage) books.earlyRefundRuns.add(run);
        // A fork, or a run whose payment was skipped, gets past that stage without an attempt.
        if (nextStage > irreversibleStage) books.markedRuns.add(run);
        refund(payment);
      };
      const result = await ctx.step(payStepOf(index), attempt, {
        ...index === irreversibleStage ? { irreversible: true } : { undo, abortOnCancel: true },
        // A write of output can fail with the store, and that must not leave the step stuck.
        backoff: (_, error) => `${error}`.includes(`${PROVIDER} fails`) ? DAY_MS : FLAP_MS,
      });
      results.push(result);
    }
    nextStage = index + 1;
  }
  if (program.isRejected) throw new Rejection(`Out of stock in ${run}`);
  return { run, chunks: results.filter((result) => result.startsWith(run)) };
}

/** A fork may copy the first step, so the id of a run includes the key. */
export function runIdOf(key: string, firstId: string): string {
  return `${key}@${firstId.slice(0, 8)}`;
}

interface Payment {
  readonly id: string;
  readonly stage: Stage;
  readonly host: Run;
  readonly books: Books;
}

/** An attempt meets its obstacle after the charge, as when the provider's answer is lost. */
async function pay({ id, stage, host, books }: Payment, chunk: string, step: StepContext): Promise<string> {
  books.charge(id, step.idempotencyKey);
  await step.output.getWriter().write(chunk);
  await host.sleep(host.dice.pick([0, 0, 20]));
  if (stage.obstacle === undefined) return chunk;
  if (stage.obstacle === "hangs" && !step.signal.aborted) {
    await new Promise((resolve) => step.signal.addEventListener("abort", resolve));
  }
  throw new Error(`${PROVIDER} ${stage.obstacle}`);
}

function refund({ id, stage, books }: Payment): void {
  const obstacle = books.acceptsRefunds ? undefined : stage.undoObstacle;
  if (obstacle === "rejected") throw new Rejection(UNDO_REJECTED);
  if (obstacle === "fails") throw new Error(`${PROVIDER} fails`);
  books.refunded.add(id);
}
