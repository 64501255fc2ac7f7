/**
 * What the code of the workflows and their clients have seen.
 *
 * Each attempt of a step returns a nonce, and records the _facts_ that the code had learnt before that step: earlier
 * results and messages. A step starts only once it is stored, so these facts are stored too, and all who see one must
 * agree on it.
 * @module
 */

import type { History } from "../runner/history.ts";
import type { Replicas } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import type { Law } from "./laws.ts";
import type { Job } from "./plan.ts";

/** The name of a fact starts with the key of its workflow and a space. */
export type Facts = Readonly<Record<string, string | number>>;

/** One attempt of a step or an undo. */
export interface Attempt {
  /** The workflow's key, its round and the step's name. */
  readonly id: string;
  readonly key: string;
  readonly isUndo: boolean;
  readonly run: Run;
  /** What an undo was given. */
  readonly result?: unknown;
  readonly idempotencyKey: string;
  /** A tick, which is also the attempt's nonce. */
  readonly began: number;
  /** The time of the simulation at which it began. */
  readonly beganAt: number;
  /** See `StepContext.attempt`. */
  readonly number: number;
  ended?: number;
  hasSucceeded?: boolean;
}

export type Outcome = "accepted" | "rejected" | "not-delivered" | "handled" | "unknown";

/** A call without a timeout, which must end unless its own process does. */
export interface Wait {
  readonly run: Run;
  readonly what: string;
  end?: "done" | "undone" | "failed";
}

/** The action that has started a child. */
export interface Parent {
  readonly key: string;
  readonly is: "call" | "start";
  readonly id: string;
}

/** What is known of one key. */
export class Dossier {
  readonly key: string;
  readonly job: Job;
  readonly parent: Parent | undefined;
  /** What the callers were told, by `"start"`, `"cancel"` or the type of their message. */
  readonly calls: { readonly what: string; outcome: Outcome }[] = [];
  /** The starts that were told that they were the first. */
  readonly firsts: Set<number> = new Set();
  /** The messages that the code has seen, even in a replay that was not stored. */
  readonly seen: Set<string> = new Set();
  /** The messages that were reported as not received. */
  readonly reported: Set<string> = new Set();
  readonly waits: Wait[] = [];
  /** Whether a cancel was told that it has taken effect. */
  isCancelled = false;
  /** The tick at which that was first told. */
  cancelledSince: number = Number.POSITIVE_INFINITY;
  isBugFixed = false;
  /** The names of the irreversible steps that were held because their effect is unknown. */
  readonly heldSteps: Set<string> = new Set();
  /** The ids of the irreversible steps that have thrown a `StepGivenUpError`. */
  readonly givenUp: Set<string> = new Set();
  /** The tick at which the first `retry()` was called. */
  retriedSince: number = Number.POSITIVE_INFINITY;
  /** The accepted starts of its key in the kind with `rerun`, each with those that were accepted before it was sent. */
  readonly restarts: Map<string, readonly string[]> = new Map();

  constructor(key: string, job: Job, parent?: Parent) {
    this.key = key;
    this.job = job;
    this.parent = parent;
  }

  outcomesOf(what: string): Outcome[] {
    return this.calls.filter((call) => call.what === what).map(({ outcome }) => outcome);
  }

  mayHaveGot(what: string): boolean {
    return this.outcomesOf(what).some((outcome) => outcome !== "not-delivered");
  }
}

/** The record of one history. It reports the laws whose violation shows at once. */
export class WorkflowRecord {
  readonly replicas: Replicas;
  readonly history: History<Law>;
  readonly dossiers: Map<string, Dossier> = new Map();
  readonly attempts: Attempt[] = [];
  /** The stored facts, each with the tick at which it became known. */
  readonly facts: Map<string, { readonly value: string | number; readonly since: number }> = new Map();
  readonly #replies: Map<string, number> = new Map();

  constructor(replicas: Replicas) {
    this.replicas = replicas;
    this.history = replicas.history;
  }

  /** The dossier of a key, which the first call creates. */
  open(key: string, job: Job, parent?: Parent): Dossier {
    if (!this.dossiers.has(key)) this.dossiers.set(key, new Dossier(key, job, parent));
    return this.dossiers.get(key)!;
  }

  valueOf(name: string): string | number | undefined {
    return this.facts.get(name)?.value;
  }

  learn(facts: Facts): void {
    for (const [name, value] of Object.entries(facts)) {
      if (this.facts.has(name)) this.history.cover("only one result is stored");
      const known = this.facts.get(name) ?? { value, since: this.replicas.tick() };
      this.facts.set(name, known);
      if (known.value === value) continue;
      const law = name.endsWith(" input") ? "one key starts one workflow" : "only one result is stored";
      this.history.violate(law, `${name} is ${known.value} and ${value}`, keyOf(name));
    }
  }

  /** Call it before `retry()`. */
  noteRetry(key: string): void {
    const dossier = this.dossiers.get(key)!;
    dossier.retriedSince = Math.min(dossier.retriedSince, this.replicas.tick());
  }

  /** Records the reply to a step's message, which must be the same for each attempt. */
  learnReply(id: string, reply: number): void {
    const isOther = (this.#replies.get(id) ?? reply) !== reply;
    if (isOther) this.history.violate("a step's message is handled once", `${id} has two replies`, keyOf(id));
    this.#replies.set(id, reply);
  }
}

/** The key of the workflow to which a fact, a step or a step's message belongs. */
export function keyOf(id: string): string {
  return id.split(" ")[0]!;
}
