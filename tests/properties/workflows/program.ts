/**
 * Random programs in ordinary async TypeScript, and what happens around them. The same interpreter runs a program as a
 * plain function and as a workflow.
 * @module
 */

import * as fc from "fast-check";
import { Rejection } from "../../../mod.ts";
import { often, oneOf, record } from "./arbitraries.ts";

export const MINUTE = 60_000;

/** When the workflow starts. A store has no timers at the time 0. */
export const START = 1;

/** When a queued workflow gets its slot: before the first incident, and before the one ahead of it can time out. */
export const ADMISSION = 3_000;

/** A call of a service. */
export interface Step {
  readonly is: "step";
  /** How long the answer takes; with 0 the step is synchronous. */
  readonly minutes: number;
  /** `flaky` fails twice after its effect. `lost` has its effect, but fails, and has one try. */
  readonly outcome: "ok" | "flaky" | "lost" | Refusal;
  readonly hasUndo: boolean;
  /** Whether it also writes to a durable actor. A `stamped` message differs in each try. */
  readonly books: "no" | "yes" | "stamped";
  /** Through how many calls of children the workflow reaches it. A called child behaves like a step. */
  readonly depth: number;
}

export type Refusal = "refused" | "refused with cause" | "refused by subclass";
export type Topic = "a" | "b";

/** A statement or an expression. */
export type Program =
  | Step
  | { readonly is: "sleep" | "sleepUntil"; readonly minutes: number }
  | { readonly is: "receive"; readonly topics: readonly Topic[]; readonly minutes: number | null }
  | { readonly is: "throw"; readonly error: Refusal | "bug" }
  | { readonly is: "sequence" | "all" | "race" | "any" | "allSettled"; readonly parts: readonly Program[] }
  /** A helper is an async function, `then` derives a promise, and `forget` lacks its `await`. */
  | { readonly is: "helper" | "then" | "loop" | "forget"; readonly body: Program }
  /** `later` starts `body`, and awaits it after `other`. */
  | { readonly is: "catch" | "finally" | "later"; readonly body: Program; readonly other: Program };

/** What is done to the workflow from outside, some minutes after the previous incident. */
export type Incident =
  | { readonly is: "send"; readonly after: number; readonly topic: Topic }
  /** `timeout` is that of the workflow's kind, which is chosen so that it ends at this time. */
  | { readonly is: "cancel" | "timeout"; readonly after: number }
  /** It is paused, gets these messages just before the end of some minutes, and is resumed. */
  | { readonly is: "pause"; readonly after: number; readonly minutes: number; readonly topics: readonly Topic[] }
  /** The process is killed, and starts again after some minutes. Its first requests are these messages. */
  | { readonly is: "downtime"; readonly after: number; readonly minutes: number; readonly topics: readonly Topic[] };

export interface Scenario {
  readonly program: Program;
  readonly incidents: readonly Incident[];
  /** If the kind has a queue, the messages that come while the workflow waits in it. It is admitted at `ADMISSION`. */
  readonly queued: readonly Topic[] | null;
  /** The kill points, before and after commits, at which the process dies and starts again at once. */
  readonly kills: readonly number[];
  readonly maxSteps: number;
  /** See `MemoryStoreOptions.forgets`. */
  readonly forgets: boolean;
}

/** One execution of a step. `id` differs for each pass of a loop, and `name` does not. */
export interface Call {
  readonly step: Step;
  readonly name: string;
  readonly id: string;
  /** Depends on everything that the code has seen on its way to the step. */
  readonly input: string;
}

/** What a program runs on. */
export interface Runtime {
  step(call: Call): Promise<unknown>;
  sleep(ms: number): Promise<unknown>;
  sleepUntil(at: number): Promise<unknown>;
  receive(topics: readonly Topic[], timeout: number | undefined): Promise<unknown>;
  /** Tells the plain runtime of a promise that nothing awaits, until the result is called. */
  unawaited?(promise: Promise<unknown>): () => void;
  /** Tells the plain runtime of a promise that `then` has made. */
  derived?(promise: Promise<unknown>, source: Promise<unknown>): void;
  /** Tells the plain runtime of a promise that a combinator has made. */
  combined?(promise: Promise<unknown>, parts: readonly Promise<unknown>[]): void;
  /** Tells the plain runtime of the promises of which one may decide the outcome. */
  competing?(promises: readonly Promise<unknown>[], how: "race" | "any" | "all"): void;
}

/** Where the interpreter is. */
interface Scope {
  readonly name: string;
  readonly id: string;
  readonly input: string;
}

/** Runs a program. Steps and waits give their own promises to `Promise.race` and the like, as in ordinary code. */
export function run(program: Program, on: Runtime, scope: Scope = { name: "", id: "", input: "" }): Promise<unknown> {
  const part = (inner: Program, n: number, seen?: unknown, pass = ""): Promise<unknown> => {
    const input = `${hash(scope.input + JSON.stringify(seen))}`;
    return run(inner, on, { name: `${scope.name}/${n}`, id: `${scope.id}/${n}${pass}`, input });
  };
  const msOf = (minutes: number): number => durationOf(scope.id, minutes);
  switch (program.is) {
    case "step":
      return on.step({ step: program, ...scope });
    case "sleep":
      return on.sleep(msOf(program.minutes));
    case "sleepUntil":
      return on.sleepUntil(msOf(program.minutes));
    case "receive":
      return on.receive(program.topics, program.minutes === null ? undefined : msOf(program.minutes));
    case "throw":
      return Promise.reject(program.error === "bug" ? new TypeError("A bug") : refusalOf(program.error, scope.id));
    case "all":
    case "allSettled":
    case "race":
    case "any": {
      const promises = program.parts.map((inner, n) => part(inner, n));
      if (program.is !== "allSettled") on.competing?.(promises, program.is);
      const combined = COMBINATORS[program.is](promises);
      on.combined?.(combined, promises);
      return combined;
    }
    case "then": {
      const source = part(program.body, 0);
      const derived = source.then((value) => [scope.id, value]);
      on.derived?.(derived, source);
      return derived;
    }
    default:
      return runStatement(program, on, part);
  }
}

const COMBINATORS: Record<"all" | "allSettled" | "race" | "any", (parts: Promise<unknown>[]) => Promise<unknown>> = {
  all: (parts) => Promise.all(parts),
  allSettled: (parts) =>
    Promise.allSettled(parts)
      .then((results) => results.map((one) => one.status === "fulfilled" ? one.value : textOf(one.reason))),
  race: (parts) => Promise.race(parts),
  any: (parts) => Promise.any(parts),
};

async function runStatement(
  program: Program,
  on: Runtime,
  part: (inner: Program, n: number, seen?: unknown, pass?: string) => Promise<unknown>,
): Promise<unknown> {
  const values: unknown[] = [];
  switch (program.is) {
    case "sequence":
      for (const [n, inner] of program.parts.entries()) values.push(await part(inner, n, values));
      return values;
    case "loop":
      for (const pass of "abc") values.push(await part(program.body, 0, values, pass));
      return values;
    case "helper":
      return await part(program.body, 0);
    case "forget": {
      const forgotten = part(program.body, 0);
      on.unawaited?.(forgotten);
      return "forgotten";
    }
    case "later": {
      const started = part(program.body, 0);
      const awaited = on.unawaited?.(started);
      values.push(await part(program.other, 1));
      awaited?.();
      return [...values, await started];
    }
    case "catch":
      try {
        return await part(program.body, 0);
      } catch (error) {
        return [textOf(error), await part(program.other, 1, textOf(error))];
      }
    case "finally":
      try {
        return await part(program.body, 0);
      } finally {
        await part(program.other, 1);
      }
    default:
      throw new TypeError(`"${program.is}" is an expression`);
  }
}

class OutOfStock extends Rejection<string> {
  override name = "OutOfStock";
}

/** The error with which a step or the code refuses. */
export function refusalOf(refusal: Refusal, id: string): Error {
  if (refusal === "refused by subclass") return new OutOfStock(`No stock for ${id}`, id);
  const rejection = new Rejection(`No money for ${id}`, id);
  if (refusal === "refused with cause") rejection.cause = new Error("402");
  return rejection;
}

/** What the code can rely on in an error. */
export function textOf(error: unknown): string {
  if (error instanceof AggregateError) return `[${error.errors.map(textOf)}]`;
  const { name, message, detail } = error as Rejection<unknown>;
  return name === "Rejection" || name === "OutOfStock" ? `${name}: ${message} (${detail})` : name;
}

/** Some minutes and a few seconds that depend on `id`, so that two things rarely happen at one instant. */
export function durationOf(id: string, minutes: number): number {
  return minutes === 0 ? 0 : minutes * MINUTE + hash(id) % 50_000;
}

/** When a service answers a call that was open during a downtime: after the restart, and after the flaky tries. */
export function postponed(id: string, answerAt: number, restartAt: number): number {
  return Math.max(answerAt, restartAt + durationOf(id, 1));
}

/** The incidents with their times. A downtime or a pause lasts until `until`. */
export function timed(incidents: readonly Incident[]): (Incident & { readonly at: number; readonly until: number })[] {
  let until = 0;
  return incidents.map((incident) => {
    const at = until + incident.after * MINUTE + 7_001;
    until = at + ("minutes" in incident ? incident.minutes * MINUTE : 0);
    return { ...incident, at, until };
  });
}

/** FNV-1a. */
export function hash(text: string): number {
  let value = 0x811c9dc5;
  for (const character of text) value = Math.imul(value ^ character.charCodeAt(0), 0x01000193);
  return value >>> 0;
}

const REFUSALS = ["refused", "refused with cause", "refused by subclass"] as const;
const minutes = oneOf(1, 2, 3, 5, 8, 13, 21, 0);
const topic = oneOf("a", "b");

const step: fc.Arbitrary<Program> = record({
  is: oneOf("step"),
  minutes,
  outcome: oneOf("ok", "ok", "ok", "ok", "ok", "ok", "ok", "ok", "flaky", "flaky", "lost", ...REFUSALS),
  hasUndo: oneOf(false, true, true),
  books: oneOf("no", "no", "no", "no", "no", "yes", "yes", "yes", "stamped"),
  depth: oneOf(0, 0, 0, 1, 1, 2),
});
const sleep: fc.Arbitrary<Program> = record({ is: oneOf("sleep", "sleep", "sleepUntil"), minutes });
const receive: fc.Arbitrary<Program> = record({
  is: oneOf("receive"),
  topics: oneOf<Topic[]>(["a"], ["b"], ["a", "b"]),
  minutes: oneOf(2, 5, 13, 21, null),
});
/** Unlike a bare sleep, it has a value that tells who has won a race. */
const derivedSleep: fc.Arbitrary<Program> = record({ is: oneOf("then"), body: sleep });
const thrown: fc.Arbitrary<Program> = record({ is: oneOf("throw"), error: oneOf(...REFUSALS, "bug") });
const leaf = fc.oneof(often(12, step), often(4, sleep), often(3, receive), often(1, thrown));

function programOf(depth: number): fc.Arbitrary<Program> {
  if (depth === 0) return leaf;
  const inner = programOf(depth - 1);
  const parts = fc.array(inner, { minLength: 1, maxLength: 3 });
  return fc.oneof(
    { withCrossShrink: true },
    often(depth < 3 ? 5 : 1, leaf),
    often(4, record({ is: oneOf("sequence", "sequence", "all", "race", "race", "any", "allSettled"), parts })),
    often(2, record({ is: oneOf("helper", "then", "loop", "forget"), body: inner })),
    often(3, record({ is: oneOf("catch", "catch", "finally", "finally", "later"), body: inner, other: inner })),
  );
}

const sequenceOf = (part: fc.Arbitrary<Program>, minLength: number): fc.Arbitrary<Program> =>
  record({ is: oneOf("sequence"), parts: fc.array(part, { minLength, maxLength: 5 }) });
const sideBySide = (part: fc.Arbitrary<Program>): fc.Arbitrary<Program> =>
  record({ is: oneOf("race", "race", "all"), parts: fc.array(part, { minLength: 2, maxLength: 3 }) });

const after = oneOf(0, 0, 1, 2, 3, 5, 8);
const send: fc.Arbitrary<Incident> = record({ is: oneOf("send"), after, topic });
const cancel: fc.Arbitrary<Incident> = record({ is: oneOf("cancel", "cancel", "timeout"), after });
const gap: fc.Arbitrary<Incident> = record({
  is: oneOf("downtime", "downtime", "pause"),
  after,
  minutes: oneOf(0, 4, 30),
  topics: fc.array(topic, { maxLength: 2 }),
});

const ANY = {
  program: sequenceOf(programOf(3), 1),
  incidents: fc.array(fc.oneof(often(3, send), often(2, cancel), often(3, gap)), { maxLength: 4 }),
  queued: oneOf<Topic[] | null>(null, null, null, null, [], ["a", "b"]),
  kills: fc.array(fc.integer({ min: 1, max: 24 }), { maxLength: 2 }),
  maxSteps: oneOf(100, 100, 100, 100, 1),
  forgets: fc.boolean(),
};

/** Any program; and two sorts that chance would rarely make: waits that compete, and steps that wait for a permit. */
export const SCENARIOS: fc.Arbitrary<Scenario> = fc.oneof(
  often(6, record<Scenario>(ANY)),
  often(
    3,
    record<Scenario>({
      ...ANY,
      program: sequenceOf(
        fc.oneof(sideBySide(fc.oneof(sleep, receive, receive, derivedSleep, derivedSleep)), receive),
        2,
      ),
      incidents: fc.array(fc.oneof(send, send, gap, gap), { minLength: 2, maxLength: 5 }),
      maxSteps: oneOf(100),
    }),
  ),
  often(
    1,
    record<Scenario>({
      ...ANY,
      program: sequenceOf(sideBySide(fc.oneof(step, programOf(1))), 1),
      incidents: fc.array(cancel, { maxLength: 1 }),
      kills: oneOf([]),
      maxSteps: oneOf(1, 2),
    }),
  ),
);
