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
function checkPromise({ status: { kind }, result, served, balances, faults }: EngineRun): void {
  assertEquals(faults, []);
  if (kind === "undone") assert(result !== undefined && "error" in result && result.error instanceof Rejection);
  if (kind === "done") assert(result !== undefined && "value" in result);
  assert(kind !== "none" && kind !== "undoing", `It is still ${kind}`);
  if (kind !== "done" && kind !== "undone") return;
  const steps = [...served.values()].filter(({ call }) => hasEffect(call));
  for (const { id, undone, isGivenUp, call: { step: { hasUndo, outcome, books } } } of steps) {
    const isUndone = hasUndo && (kind === "undone" || outcome === "lost");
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
 * Until its code ends, a strict kind does what the plain function does, bare races included. Only a bug holds it
 * sooner. The laws of branches say what follows the end.
 */
function compareStrict({ served, status }: EngineRun, plain: PlainRun, { program }: Scenario): void {
  if (JSON.stringify(program).includes('"bug"')) return;
  assertEquals(effects(served.values(), plain.endedAt), effects(plain.effects, plain.endedAt));
  const kinds = { returned: "done", refused: "undone", cancelled: "undone", failed: "held" };
  assertEquals(status.kind, plain.end === undefined ? "running" : kinds[plain.end.is], status.error);
}

/** Compares outcome and effects with those of the plain function. */
function compare(engine: EngineRun, plain: PlainRun): void {
  const { status: { kind, error }, result, served, timeoutMs } = engine;
  const { end, endedAt, unhandledAt, hasUnhandledBug, hasStuckBranch, cancelledAt } = plain;
  const assertEffects = (before = Infinity): void =>
    assertEquals(effects(served.values(), before), effects(plain.effects, before));
  const assertKind = (...kinds: string[]): void =>
    assert(kinds.includes(kind), `It is ${kind} (${error}), and should be ${kinds.join(" or ")}`);
  switch (end?.is) {
    case undefined:
      assertKind("running", ...unhandledAt < Infinity ? ["held"] : []);
      return assertEffects(kind === "held" ? unhandledAt : Infinity);
    case "failed":
      if (cancelledAt !== undefined) assertKind("held", "undone");
      else {
        assertKind("held");
        assertEquals(
          effects(served.values(), Infinity),
          effects(served.values(), endedAt + 1),
          "It went on while held",
        );
      }
      return assertEffects(endedAt);
    case "cancelled":
    case "refused": {
      assertKind("undone", ...hasUnhandledBug ? ["held"] : []);
      if (kind === "held") return assertEffects(Math.min(endedAt, unhandledAt));
      const { error } = result as { readonly error: Error };
      const reason = timeoutMs < Infinity ? `The workflow has timed out after ${timeoutMs} ms` : "Not wanted";
      if (end.is === "cancelled") assertEquals(error.message, reason);
      else if (!(end.error instanceof AggregateError)) assertEquals(textOf(error), textOf(end.error));
      return assertEffects();
    }
    case "returned":
      if (unhandledAt < Infinity) assertKind("held");
      else assertKind("done", ...hasStuckBranch ? ["held"] : []);
      if (kind === "held") return assertEffects(Math.min(endedAt, unhandledAt));
      assertEquals(result, { value: JSON.stringify(end.value) });
      return assertEffects();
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
      if (!scenario.isStrict) checkPromise(engine);
      checkReason(engine, scenario);
      // A retry that sends other content holds the workflow, wherever it is.
      const isRestamped = engine.served.values().some(({ call, tries }) => call.step.books === "stamped" && tries > 1);
      // From the third kill on, a step may have to wait in quarantine.
      if (plain.isAmbiguous || isRestamped || engine.processes > 3) return;
      if (scenario.isStrict) compareStrict(engine, plain, scenario);
      else compare(engine, plain);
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
