/**
 * The workflow engine: all that `Entities` needs for workflows, queues and schedules. Only `workflow()` imports it, and
 * passes it on in the kind; see `carried_engine.ts`. So a bundler drops it from a program without workflows.
 * @module
 */

import type { SendOptions } from "../actor/addr.ts";
import type { DurableEvent } from "../keyed/events.ts";
import type { BuiltIn, BuiltIns } from "../durable/shard/built_ins.ts";
import { configureQueue } from "./queue/client.ts";
import { QUEUES } from "./queue/queue_actor.ts";
import { SCHEDULES } from "./schedule/scheduler.ts";
import { keyOf, kindOf } from "../keyed/entity_id.ts";
import { OUTPUTS } from "./output/actor.ts";
import { warnOfUnorderedVersions } from "./history/versions.ts";
import { HostedWorkflowKind } from "./run/hosted_workflow_kind.ts";
import { workflowsIn } from "./run/workflows_in.ts";
import type { WorkflowProcess } from "./steps/process.ts";
import { type AtOptions, REQUEST_HASH } from "../keyed/entity_ref.ts";
import type { WorkflowClient } from "./client/client.ts";
import { ONLY_IF, type RepairCondition } from "./index/condition.ts";
import { workflowRef } from "./client/ref.ts";
import { isQueueOperation, queuesIn } from "./queue/shard_queues.ts";
import type { WorkflowOperation } from "./run/operations.ts";
import type { Shard } from "../durable/shard/shard.ts";
import type { Operation, OperationRoutes } from "../keyed/routes.ts";
import { codeAndOptions } from "./api/host_arguments.ts";
import type { Kind } from "../keyed/kind.ts";

export { Activations } from "./code/activations.ts";
export { failureOf } from "./failures.ts";
export { FailureWatch } from "./index/failure_watch.ts";
export { WorkflowList } from "./index/list.ts";
export { localQueues } from "./queue/client.ts";
export { QueueControls } from "./queue/queue_controls.ts";
export { scheduleRef } from "./schedule/ref.ts";

/** What the engine needs of one `Entities`. */
export interface EngineHost {
  readonly home: OperationRoutes;
  readonly now: () => number;
  readonly isClustered: boolean;
  readonly hosted: ReadonlyMap<string, object>;
  readonly builtIns: BuiltIns;
  readonly workflowProcess: WorkflowProcess;
  readonly emit: (event: DurableEvent) => void;
}

/** The built-in kinds of workflows, by their names. */
export const BUILT_INS: Readonly<Record<string, BuiltIn>> = {
  [OUTPUTS.name]: OUTPUTS,
  [QUEUES.name]: QUEUES,
  [SCHEDULES.name]: SCHEDULES,
};

/**
 * Validates the options of a kind, and configures its queue. The overloads of `Entities.host` have checked the types.
 */
export function prepareKind(host: EngineHost, kind: Kind, first: unknown, second: unknown): HostedWorkflowKind {
  const { name } = kind;
  const [code, options] = codeAndOptions(kind, first, second);
  const hosting = new HostedWorkflowKind(name, code as never, options, host.workflowProcess);
  const { limits } = hosting.admission;
  if (limits !== undefined) {
    host.builtIns.need(QUEUES.name);
    configureQueue(host.home, name, limits);
  }
  if (host.isClustered && hosting.codes.mayLoseRank) warnOfUnorderedVersions(name);
  return hosting;
}

/** Implements `Entities.at` for a workflow. */
export function at(client: WorkflowClient, kind: string, key: string, options?: AtOptions): unknown {
  const given: AtOptions & { [REQUEST_HASH]?: string; [ONLY_IF]?: RepairCondition } = options ?? {};
  return workflowRef(client, kind, key, given.idempotencyKey, given[REQUEST_HASH], given[ONLY_IF]);
}

/** Performs an operation on a queue or a workflow of `shard`. Returns undefined if the entity is neither. */
export function operate(
  shard: Shard,
  entityId: string,
  operation: Operation,
  options?: SendOptions,
): Promise<unknown> | undefined {
  if (isQueueOperation(operation)) return queuesIn(shard).perform(keyOf(entityId), operation);
  return workflowsIn(shard).get(kindOf(entityId))?.operate(keyOf(entityId), operation as WorkflowOperation, options);
}
