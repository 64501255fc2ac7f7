/**
 * Asks the journal of a workflow which output belongs to it, and whether the workflow has ended.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { CinemaError } from "../../base/cinema_error.ts";
import { MessageError } from "../../actor/errors/message_errors.ts";
import { withCode } from "../../keyed/error_codes.ts";
import { ActorHeldError } from "../../keyed/errors.ts";
import { FOLLOW_RENEW_MS } from "../../durable/limits.ts";
import type { OperationRoutes } from "../../keyed/routes.ts";
import { entityIdOf, kindOf } from "../../keyed/entity_id.ts";
import type { StepResult } from "../history/commands.ts";
import { type IdentifyOutput, OUTPUTS } from "./actor.ts";

/** The journal's reply about the output of its workflow. */
export interface OutputStatus {
  /** The output's `WriteToken.id`, once a step has requested a token. */
  readonly id?: string | undefined;
  /** The workflow's outcome. Set only once the workflow has ended. */
  readonly outcome?: StepResult | undefined;
  readonly isDeleted?: boolean | undefined;
  /** Whether the output was erased while the reader was asking for it. The journal itself never sets this. */
  readonly isErased?: boolean | undefined;
  /** Identifies the current run of the key, unless a newer start would replace it. */
  readonly run?: number | undefined;
  /** Set in place of `id` and `outcome` while another run is pending: the status for the readers of the current run. */
  readonly current?: Pick<OutputStatus, "id"> | undefined;
}

/** What `outputStatus` needs from the runtime. */
export interface StatusHost {
  readonly clock: Clock;
  readonly home: () => OperationRoutes;
  /** Registers the built-in output kind, if this process hosts the given workflow kind. */
  readonly needOutputs: (kind: string) => void;
}

/** The status requests that are not sent yet and can still be shared, by runtime and workflow. */
const UNSENT_REQUESTS: WeakMap<StatusHost, Map<string, Promise<OutputStatus | undefined>>> = new WeakMap();

/**
 * The status of a workflow's output; undefined if the journal cannot be reached now. The readers that are woken by the
 * same change share one request.
 */
export function outputStatus(host: StatusHost, workflow: string): Promise<OutputStatus | undefined> {
  const unsent = UNSENT_REQUESTS.get(host) ?? new Map<string, Promise<OutputStatus | undefined>>();
  UNSENT_REQUESTS.set(host, unsent);
  const status = unsent.get(workflow) ?? host.clock.yield().then(() => {
    unsent.delete(workflow);
    return requestStatus(host, workflow);
  });
  unsent.set(workflow, status);
  return status;
}

async function requestStatus({ home, needOutputs }: StatusHost, workflow: string): Promise<OutputStatus | undefined> {
  try {
    const options = { timeout: FOLLOW_RENEW_MS };
    const status = await home().operate(workflow, { name: "output" }, options) as OutputStatus | undefined;
    if (status?.isDeleted) {
      throw withCode("workflow-deleted", new CinemaError(`Cannot read the output of /${workflow}: it was deleted`));
    }
    if (status === undefined || (status.id ?? status.current?.id) === undefined) return status;
    needOutputs(kindOf(workflow));
    if (status.outcome === undefined) return status;
    // The output of a workflow that has ended may have expired.
    const output = entityIdOf(OUTPUTS.name, workflow);
    const id = await home().to(output).send(output, { type: "identify" } satisfies IdentifyOutput, options);
    if (id === status.id) return status;
    // If a deletion or the next run has erased the output since the journal replied, the reader must learn that too.
    const latest = await home().operate(workflow, { name: "output" }, options) as OutputStatus | undefined;
    return { outcome: status.outcome, run: status.run, isErased: latest?.id !== status.id };
  } catch (error) {
    if (error instanceof MessageError && !(error instanceof ActorHeldError)) return undefined;
    throw error;
  }
}
