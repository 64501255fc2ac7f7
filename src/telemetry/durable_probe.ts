/**
 * Telemetry for the durable actors of one store: metrics for commits and recoveries, and spans for store waits and
 * workflow steps.
 * @module
 */

import type { DurableCounts, DurableProbe, Handling, ReplyProbe, TracedAttempt } from "../actor/spi.ts";
import { measure, OpenHandling, type Recorders } from "./actor_probe.ts";
import { idText, nameText } from "./labels.ts";
import { errorType } from "./spans.ts";

/** The no-op used when spans are disabled. */
const NO_SPAN: ReplyProbe = { replied: () => {}, failed: () => {} };

/** The OpenTelemetry implementation of {@linkcode DurableProbe}. */
export class OpenDurableProbe implements DurableProbe {
  readonly #recorders: Recorders;
  readonly #counted: Disposable | undefined;

  /** A store was opened. */
  constructor(recorders: Recorders, counts: DurableCounts) {
    this.#recorders = recorders;
    this.#counted = recorders.meters?.store(counts);
  }

  committed(turns: number, ms: number, failure?: string): void {
    measure(this.#recorders, (meters) => {
      meters.commits.record(ms / 1_000, failure === undefined ? {} : { "error.type": failure });
      if (failure === undefined) meters.commitTurns.record(turns);
    });
  }

  recovered(kind: string, ms: number, error?: unknown): void {
    const attributes = { "cinema.durable.kind": nameText(kind) };
    measure(this.#recorders, (meters) => {
      const failure = error === undefined ? {} : { "error.type": errorType(error) };
      meters.recoveries.record(ms / 1_000, { ...attributes, ...failure });
    });
  }

  storing(id: string): ReplyProbe {
    const span = this.#recorders.spans?.store(() => ({ "cinema.actor.id": idText(id) }));
    return span === undefined ? NO_SPAN : { replied: () => span.end(), failed: (error) => span.fail(error, true) };
  }

  deliveredAgain(): void {
    measure(this.#recorders, (meters) => meters.retries.add(1));
  }

  failed(event: string, kind: string): void {
    measure(
      this.#recorders,
      (meters) => meters.durableFailures.add(1, { "error.type": event, "cinema.durable.kind": nameText(kind) }),
    );
  }

  began(workflow: string, key: string, starter: string | undefined, parent: string | undefined): string | undefined {
    return this.#recorders.spans?.begin(workflow, starter, parent, () => attributesOf(workflow, key));
  }

  ended(workflow: string, cause: string): void {
    const attributes = { "cinema.workflow.name": nameText(workflow), "cinema.workflow.cause": cause };
    measure(this.#recorders, (meters) => meters.workflowEnds.add(1, attributes));
  }

  step({ workflow, key, step, isUndo, attempt, trace }: TracedAttempt): Handling {
    const span = this.#recorders.spans?.step(step, isUndo, trace, () => ({
      ...attributesOf(workflow, key),
      "cinema.workflow.step": nameText(step),
      "cinema.workflow.step.attempt": attempt,
    }));
    return new OpenHandling(this.#recorders, span, (outcome) => span?.set("cinema.outcome", outcome));
  }

  closed(): void {
    this.#counted?.[Symbol.dispose]();
  }
}

function attributesOf(workflow: string, key: string) {
  return { "cinema.workflow.name": nameText(workflow), "cinema.workflow.key": idText(key) };
}
