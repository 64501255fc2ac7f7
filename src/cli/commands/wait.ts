/**
 * Waits for a workflow to end, by looking at it at growing intervals.
 * @module
 */

import { StoreError } from "../../keyed/errors.ts";
import { backoffMs } from "../../../src/base/waiting/backoff.ts";
import { sleep } from "../../../src/base/waiting/delay.ts";
import type { WorkflowDocument } from "../../observer/stored/documents.ts";
import type { CommandContext } from "../command.ts";
import { nameOf, noWorkflow, UnavailableError } from "../errors.ts";
import { OUTAGE_MS, POLL } from "../limits.ts";
import type { KindAndKey, StoreReader } from "../targets/target.ts";

/**
 * Resolves with the workflow once it is done or undone. While it waits, it reports the reason for the delay, if that is
 * known.
 */
export async function waitForEnd(
  reader: StoreReader,
  address: KindAndKey,
  context: CommandContext,
): Promise<WorkflowDocument> {
  const { clock, signal, terminal } = context;
  const name = nameOf(address.kind, address.key);
  context.ifInterrupted(`Only the wait has ended: ${name} continues`);
  let seenAt = clock.now();
  let lastObstacle: string | undefined;
  for (let looks = 1;; looks++) {
    let obstacle: string | undefined;
    try {
      const flow = await reader.workflow(address, { from: -1, limit: 1, whole: "result" });
      if (flow === undefined) throw noWorkflow(address);
      if (flow !== "pending" && (flow.status === "done" || flow.status === "undone")) return flow;
      const isSlow = backoffMs(looks, POLL) === POLL.maxMs;
      obstacle = flow !== "pending" ? obstacleOf(flow) : isSlow ? "no node has picked up its start yet" : undefined;
      seenAt = clock.now();
    } catch (error) {
      if (!isOutage(error) || clock.now() - seenAt > OUTAGE_MS) throw error;
      obstacle = error.message;
    }
    if (obstacle !== undefined && obstacle !== lastObstacle) terminal.note(`Waiting for ${name}: ${obstacle}`);
    lastObstacle = obstacle;
    signal.throwIfAborted();
    await sleep(clock, backoffMs(looks, POLL), signal);
    signal.throwIfAborted();
  }
}

function obstacleOf({ status, isFailing, isPaused, step, error }: WorkflowDocument): string | undefined {
  if (status === "held") return `it is held until it is repaired: ${error}`;
  if (isPaused) return "it is paused";
  const hint = status === "undoing" ? " (this may be an error of its undo)" : "";
  return isFailing ? `the step ${JSON.stringify(step)} has failed, and is being retried: ${error}${hint}` : undefined;
}

function isOutage(error: unknown): error is Error {
  return error instanceof UnavailableError || (error instanceof StoreError && error.reason === "unreachable");
}
