/**
 * A workflow does what its code does as a plain async function, whatever kills, downtime, pauses, cancels and timeouts
 * it meets. Workflows that queue, call each other and are forked keep the promises of the manual.
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import { Rejection } from "../../mod.ts";
import { AuditedStore } from "../support/audited.ts";
import { isLong } from "../support/long.ts";
import { parkAll } from "../support/parking.ts";
import { asyncProperty, type Property } from "./property.ts";
import { brokenLaws as brokenLawsOfBranches } from "./workflows/branches/laws.ts";
import { SCENARIOS as BRANCH_SCENARIOS } from "./workflows/branches/program.ts";
import { Trial } from "./workflows/branches/trial.ts";
import { CONCURRENCY } from "./workflows/concurrency.ts";
import { EngineRun, hasEffect } from "./workflows/engine.ts";
import { type Effect, PlainRun } from "./workflows/plain.ts";
import { type Scenario, SCENARIOS, textOf } from "./workflows/program.ts";
import { QUEUES } from "./workflows/queues.ts";
import { RERUNS } from "./workflows/reruns.ts";
import { brokenLaws } from "./workflows/scenes/laws.ts";
import { Play } from "./workflows/scenes/play.ts";
import { SCENES } from "./workflows/scenes/scene.ts";

/** What holds for any code: "done" means done, and "undone" means undone. */
function checkPromise({ status: { kind }, result, served, balances, faults }: EngineRun, { program }: Scenario): void {
  const leavesWork = /"(forget|later|race|any|all)"/.test(JSON.stringify(program));
  const hasChildren = /"depth":[12]/.test(JSON.stringify(program));
  assertEquals(faults, []);
  if (kind === "undone") assert(result !== undefined && "error" in result && result.error instanceof Rejection);
  if (kind === "done") assert(result !== undefined && "value" in result);
  assert(kind !== "none" && kind !== "undoing", `It is still ${kind}`);
  if (kind !== "done" && kind !== "undone") return;
  const steps = [...served.values()].filter(({ call }) => hasEffect(call));
  for (const { id, undone, isGivenUp, call: { step: { hasUndo, outcome, books } } } of steps) {
    // A return cancels the children that are running, and gives up the steps that are failing.
    const isLeft = (hasChildren || outcome === "flaky") && undone !== undefined && leavesWork;
    const isUndone = hasUndo && (kind === "undone" || outcome === "lost" || isLeft);
    assertEquals(undone !== undefined, isUndone, `Whether ${id} is undone in a workflow that is ${kind}`);
    // It may have been interrupted before it had booked.
    if (isGivenUp) continue;
    assertEquals(balances[id] ?? 0, Number(books !== "no" && !isUndone), `The balance of ${id}`);
  }
  const undone = steps.filter(({ undone, isGivenUp, call }) =>
    undone !== undefined && !isGivenUp && call.step.outcome !== "lost"
  );
  for (const first of undone) {
    // Undoing does not wait for a step that is still running.
    const later = undone.filter(({ at, answeredAt }) => first.answeredAt! < at && answeredAt! < first.undoneAt!);
    const wrong = later.find((second) => first.undone! < second.undone!);
    assertEquals(wrong?.id, undefined, `It began after ${first.id}, and was undone after it`);
  }
}

/** Only code with a bug or a missing `await` is held, and only code that waits for a message may run for ever. */
function checkReason({ status: { kind, error } }: EngineRun, { program }: Scenario): void {
  const text = JSON.stringify(program);
  if (kind === "held") assert(/"(bug|stamped|forget|later)"/.test(text), `It is held: ${error}`);
  if (kind === "running") assert(text.includes('"minutes":null'), "It does not end");
}

function effects(all: Iterable<Effect>, before: number): string[] {
  return [...all].filter(({ at }) => at < before).map(({ id, input, at }) => `${id}(${input}) at ${at}`).sort();
}

/**
 * Until its code ends, a workflow does what the plain function does, bare races included. The laws of branches say what
 * follows the end.
 */
function compare({ served, status, result, timeoutMs }: EngineRun, plain: PlainRun, { program }: Scenario): void {
  const { end, endedAt, unhandledAt } = plain;
  const text = JSON.stringify(program);
  const hasBug = text.includes('"bug"');
  const lacksAwait = /"(forget|later)"/.test(text);
  // A bug that nothing awaits holds the workflow at once.
  if (hasBug && lacksAwait) return;
  assertEquals(effects(served.values(), endedAt), effects(plain.effects, endedAt));
  const assertKind = (...kinds: string[]): void =>
    assert(kinds.includes(status.kind), `It is ${status.kind} (${status.error}), and should be ${kinds.join(" or ")}`);
  switch (end?.is) {
    case undefined:
      return assertKind("running");
    case "failed":
      return assertKind("held", ...plain.cancelledAt === undefined ? [] : ["undone"]);
    case "cancelled":
    case "refused": {
      assertKind("undone", ...hasBug ? ["held"] : []);
      if (status.kind === "held") return;
      const { error } = result as { readonly error: Error };
      const reason = timeoutMs < Infinity ? `The workflow has timed out after ${timeoutMs} ms` : "Not wanted";
      if (end.is === "cancelled") assertEquals(error.message, reason);
      else if (!(end.error instanceof AggregateError)) assertEquals(textOf(error), textOf(end.error));
      return;
    }
    case "returned":
      if (unhandledAt < endedAt) assertKind("held");
      else assertKind("done", ...lacksAwait ? ["held"] : []);
      assertEquals(result, status.kind === "held" ? undefined : { value: JSON.stringify(end.value) });
  }
}

export const WORKFLOWS: readonly Property[] = [
  asyncProperty(
    "a workflow has the same effects and outcome as its code run as a plain async function",
    1_000,
    SCENARIOS,
    async (scenario) => {
      const plain = await PlainRun.of(scenario);
      const engine = await EngineRun.of(scenario, plain.cancelledAt);
      checkPromise(engine, scenario);
      checkReason(engine, scenario);
      // A retry that sends other content holds the workflow, wherever it is.
      const isRestamped = engine.served.values().some(({ call, tries }) => call.step.books === "stamped" && tries > 1);
      // From the third kill on, a step may have to wait in quarantine.
      if (plain.isAmbiguous || isRestamped || engine.processes > 3) return;
      compare(engine, plain, scenario);
    },
  ),
  asyncProperty(
    "pauses, timeouts, queues, children and forks keep their documented invariants under any requests and kills",
    300,
    SCENES,
    async (scene) => {
      const play = await Play.of(scene, new AuditedStore({ forgets: scene.forgets }));
      assertEquals(brokenLaws(play), []);
    },
  ),
  asyncProperty(
    "race(), map(), shield(), time and randomness keep their invariants after a kill at any commit",
    300,
    BRANCH_SCENARIOS,
    async (scenario) => {
      const whole = await Trial.of(scenario);
      assertEquals(brokenLawsOfBranches(whole), [], "without a kill");
      const points = Array.from({ length: whole.points }, (_, n) => n + 1);
      for (const point of isLong ? points : [points[scenario.seed % points.length]!]) {
        assertEquals(brokenLawsOfBranches(await Trial.of(scenario, point)), [], `with a kill at point ${point}`);
      }
    },
  ),
  RERUNS,
  QUEUES,
  CONCURRENCY,
];

/** The same laws, while every workflow that waits is parked as in a backlog. */
export const PARKED_WORKFLOWS: readonly Property[] = WORKFLOWS.map((property) => ({
  ...property,
  async check(extent) {
    using _parking = parkAll();
    return await property.check(extent);
  },
}));
