/**
 * Random programs with `race`, `map`, `shield`, time and randomness. Their interpreter records what the code sees.
 * @module
 */

import * as fc from "fast-check";
import { type Message, Rejection } from "../../../../mod.ts";
import type { WorkflowContext } from "../../../../src/durable/mod.ts";
import { often, oneOf, record } from "../arbitraries.ts";
import { durationOf, hash, MINUTE } from "../program.ts";

/** A call of a service. One that is `flaky` fails twice after its effect, and one that is `lost` fails its only try. */
export interface Step {
  readonly is: "step";
  readonly minutes: number;
  readonly outcome: "ok" | "flaky" | "lost" | "refused";
  readonly abortOnCancel: boolean;
  readonly hasUndo: boolean;
  /** Whether a child runs it. */
  readonly isCalled: boolean;
}

/** A statement or an expression. */
export type Program =
  | Step
  /** `jitter` sleeps until a time that it computes from the clock and a random number. */
  | { readonly is: "sleep" | "jitter" | "receive"; readonly minutes: number }
  | { readonly is: "draw" | "throw" }
  /** `coin` runs one of its parts, by chance. */
  | { readonly is: "sequence" | "all" | "race" | "coin"; readonly parts: readonly Program[] }
  | { readonly is: "map"; readonly parts: readonly Program[]; readonly concurrency: number }
  | { readonly is: "shield" | "forget"; readonly body: Program }
  | { readonly is: "catch" | "finally"; readonly body: Program; readonly other: Program };

/**
 * What is done to the workflow, some minutes after the previous incident. The first `timeout` is that of its kind. A
 * `pause` lasts until the next `resume`, or for a while after the last incident.
 */
export interface Incident {
  readonly is: "send" | "cancel" | "timeout" | "pause" | "resume" | "retry";
  readonly after: number;
}

export interface Scenario {
  readonly program: Program;
  /** If there is one, the first round ends with `again`, and has this in a `finally` around that. */
  readonly aroundAgain: Program | null;
  readonly incidents: readonly Incident[];
  /** Whether everything takes whole minutes, so that many things happen at one instant. */
  readonly hasTies: boolean;
  readonly maxSteps: number;
  /** The minutes from a kill to the next process. */
  readonly downtime: number;
  /** Chooses the kill points of a run that does not try them all, and seeds `Math.random`. */
  readonly seed: number;
  /** See `MemoryStoreOptions.forgets`. */
  readonly forgets: boolean;
}

export interface Note extends Message {
  readonly type: "note";
  readonly n: number;
}

/** A step as its service gets it. `input` depends on all that the code has seen before. */
export interface Call {
  readonly step: Step;
  readonly id: string;
  readonly input: number;
}

/** A point in one execution: its place among all points, and `Date.now()` there. */
export interface Point {
  readonly order: number;
  readonly at: number;
}

/**
 * The run of a part of a program. A `round` is the whole function, a `branch` is one that `race` or `map` runs, and one
 * that `shield` runs is `shielded`.
 */
export interface Span {
  readonly id: string;
  readonly program: Program | { readonly is: "round" | "branch" | "shielded" };
  readonly parent: Span | undefined;
  readonly parts: Span[];
  readonly begin: Point;
  readonly input: number;
  end?: Point & { readonly value?: unknown; readonly error?: string };
}

/** How long something takes that is to take these minutes. */
export function msOf({ hasTies }: Scenario, id: string, minutes: number): number {
  return hasTies ? minutes % 3 * MINUTE : durationOf(id, minutes);
}

type Context = WorkflowContext<number, Note>;

/** One execution of the function of a workflow. */
export class Execution {
  /** In the order in which they have begun. The first is the round. */
  readonly spans: Span[] = [];
  readonly #scenario: Scenario;
  readonly #ctx: Context;
  readonly #step: (call: Call) => Promise<unknown>;
  readonly #onProgress: () => void;
  #points = 0;
  /** A hash of all points so far, with their times and outcomes. */
  #seen = 0;

  constructor(scenario: Scenario, ctx: Context, step: (call: Call) => Promise<unknown>, onProgress: () => void) {
    this.#scenario = scenario;
    this.#ctx = ctx;
    this.#step = step;
    this.#onProgress = onProgress;
  }

  /** The function. Its result is a hash of all that it has seen. */
  async main(round: number): Promise<number> {
    const { program, aroundAgain } = this.#scenario;
    const result = await this.#span(`${round}`, { is: "round" }, undefined, async (span) => {
      await this.#run(program, span, 0);
      return this.#seen;
    });
    if (round > 0 || aroundAgain === null) return result;
    try {
      return await this.#ctx.again(1);
    } finally {
      await this.#run(aroundAgain, this.spans[0]!, "again");
    }
  }

  #point(...seen: unknown[]): Point {
    this.#onProgress();
    const at = Date.now();
    this.#seen = hash(JSON.stringify([this.#seen, at, seen]));
    return { order: this.#points++, at };
  }

  async #span<R>(
    id: string,
    program: Span["program"],
    parent: Span | undefined,
    act: (span: Span) => Promise<R>,
  ): Promise<R> {
    const span: Span = { id, program, parent, parts: [], begin: this.#point(id), input: this.#seen };
    this.spans.push(span);
    parent?.parts.push(span);
    try {
      const value = await act(span);
      span.end = { ...this.#point(id, value), value };
      return value;
    } catch (error) {
      const { name } = error as Error;
      span.end = { ...this.#point(id, name), error: name };
      throw error;
    }
  }

  #run(program: Program, parent: Span, place: number | string): Promise<unknown> {
    return this.#span(`${parent.id}.${place}`, program, parent, (span) => this.#interpret(program, span));
  }

  #branch(program: Program, group: Span, index: number): Promise<unknown> {
    return this.#span(`${group.id}.${index}`, { is: "branch" }, group, (span) => this.#run(program, span, 0));
  }

  async #interpret(program: Program, span: Span): Promise<unknown> {
    const { race, map, shield, sleep, sleepUntil, receive } = this.#ctx;
    const { id, input } = span;
    switch (program.is) {
      case "step":
        return await this.#step({ step: program, id, input });
      case "sleep":
        return await sleep(msOf(this.#scenario, id, program.minutes));
      case "jitter": {
        const until = new Date().getTime() + Math.ceil(Math.random() * 60_000 * program.minutes);
        await sleepUntil(until);
        return until;
      }
      case "receive":
        return (await receive("note", { timeout: msOf(this.#scenario, id, program.minutes) }))?.n;
      case "draw":
        return [Math.random(), crypto.randomUUID()];
      case "throw":
        throw new Rejection("No");
      case "sequence":
        for (const [n, part] of program.parts.entries()) await this.#run(part, span, n);
        return id;
      case "coin": {
        const n = Math.floor(Math.random() * program.parts.length);
        return await this.#run(program.parts[n]!, span, n);
      }
      case "all":
        return await Promise.all(program.parts.map((part, n) => this.#run(part, span, n)));
      case "forget":
        this.#run(program.body, span, 0).catch(String);
        return id;
      case "race":
        return await race(program.parts.map((part, n) => () => this.#branch(part, span, n)));
      case "map":
        return await map(program.parts, (part, n) => this.#branch(part, span, n), { concurrency: program.concurrency });
      case "shield":
        return await shield(() =>
          this.#span(`${id}.s`, { is: "shielded" }, span, (inner) => this.#run(program.body, inner, 0))
        );
      case "catch":
        try {
          return await this.#run(program.body, span, 0);
        } catch {
          return await this.#run(program.other, span, 1);
        }
      case "finally":
        try {
          return await this.#run(program.body, span, 0);
        } finally {
          await this.#run(program.other, span, 1);
        }
    }
  }
}

const minutes = oneOf(1, 2, 3, 5, 8, 13, 0);

const leaf: fc.Arbitrary<Program> = fc.oneof(
  often(
    12,
    record<Step>({
      is: oneOf("step"),
      minutes,
      outcome: oneOf("ok", "ok", "ok", "ok", "ok", "ok", "ok", "ok", "flaky", "lost", "refused"),
      abortOnCancel: oneOf(false, false, false, true),
      hasUndo: oneOf(false, true, true),
      isCalled: oneOf(false, false, false, true),
    }),
  ),
  often(7, record({ is: oneOf("sleep", "jitter", "receive"), minutes })),
  often(2, record({ is: oneOf("draw", "draw", "throw") })),
);

function programOf(depth: number): fc.Arbitrary<Program> {
  if (depth === 0) return leaf;
  const inner = programOf(depth - 1);
  const parts = fc.array(inner, { minLength: 2, maxLength: 3 });
  const shielded = record({ is: oneOf("shield"), body: inner });
  return fc.oneof(
    { withCrossShrink: true },
    often(depth < 3 ? 5 : 1, leaf),
    often(7, record({ is: oneOf("sequence", "sequence", "race", "race", "race", "all", "coin"), parts })),
    often(2, record({ is: oneOf("map"), parts, concurrency: oneOf(1, 2, 3) })),
    often(2, record({ is: oneOf("shield", "forget"), body: inner })),
    often(4, record({ is: oneOf("catch", "finally"), body: inner, other: fc.oneof(inner, shielded) })),
  );
}

const sequenceOf = (part: fc.Arbitrary<Program>, maxLength: number): fc.Arbitrary<Program> =>
  record({ is: oneOf("sequence"), parts: fc.array(part, { minLength: 1, maxLength }) });
const incidentsOf = (...kinds: Incident["is"][]): fc.Arbitrary<Incident[]> =>
  fc.array(record({ is: oneOf(...kinds), after: oneOf(0, 0, 1, 1, 2, 3, 5) }), { maxLength: 6 });

const ANY = {
  program: sequenceOf(programOf(3), 2),
  aroundAgain: fc.oneof(
    often(5, oneOf(null)),
    often(1, programOf(1)),
    often(1, record({ is: oneOf("shield"), body: programOf(1) })),
  ),
  incidents: incidentsOf("send", "send", "send", "send", "send", "cancel", "timeout", "pause", "resume", "retry"),
  hasTies: fc.boolean(),
  maxSteps: oneOf(100, 100, 100, 1),
  downtime: oneOf(0, 0, 4),
  seed: fc.nat(),
  forgets: oneOf(false, false, true),
};

const receive: fc.Arbitrary<Program> = record({ is: oneOf("receive"), minutes });
const contestant = fc.oneof(receive, leaf, sequenceOf(fc.oneof(receive, leaf), 2), programOf(1));

/** Any program; and a sort that chance would rarely make: races for messages. */
export const SCENARIOS: fc.Arbitrary<Scenario> = fc.oneof(
  often(3, record<Scenario>(ANY)),
  often(
    1,
    record<Scenario>({
      ...ANY,
      program: sequenceOf(
        record({ is: oneOf("race"), parts: fc.array(contestant, { minLength: 2, maxLength: 3 }) }),
        5,
      ),
      incidents: incidentsOf("send", "send", "send", "send", "pause", "resume"),
    }),
  ),
);
