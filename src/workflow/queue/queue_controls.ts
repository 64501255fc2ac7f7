/**
 * The operator's calls on queues: `queue`, `pauseQueue`, `resumeQueue` and `limitQueue`.
 * @module
 */

import { refuseUnknown } from "../../base/options/check_options.ts";
import { type Kind, shown } from "../../keyed/kind.ts";
import { KNOWN_OPTIONS } from "../known_options.ts";
import { optional } from "../../keyed/optional.ts";
import type { Routes } from "../../keyed/routes.ts";
import { askQueue, type GroupOptions, type QueueDetails, queueDetails, type RuledGroup } from "./client.ts";
import { type GroupRule, PAUSED_INDEFINITELY } from "./group_rules.ts";
import { shortIdOf } from "./messages.ts";
import { endOfPause, type QueueOverrides } from "./options.ts";
import { checkOverrides, limitNamesOf, limitText, type Patch, shownOverrides } from "./overrides.ts";
import { type QueueMessage, QUEUES } from "./queue_actor.ts";
import { HostedWorkflowKind } from "../run/hosted_workflow_kind.ts";
import type { EngineHost } from "../engine.ts";

/** The options of `pauseQueue`. */
type PauseOptions = GroupOptions & { readonly until?: Date | number | undefined };

/** Validates the calls on the queues of one `Entities`, sends them, and reports those that change something. */
export class QueueControls {
  readonly #core: EngineHost;
  /** The routes through which changes are sent. */
  readonly #routes: Routes;

  constructor(core: EngineHost, routes: Routes = core.home) {
    this.#core = core;
    this.#routes = routes;
  }

  /** Implements `entities.queue`, and adds the details that the observer shows. */
  async read({ name }: Kind, options?: GroupOptions): Promise<QueueDetails> {
    refuseUnknown(KNOWN_OPTIONS.queue, options);
    const group = groupIn(name, options);
    if (group !== undefined) this.#requireGroups(name, "read");
    const details = this.#mayHaveQueue(name)
      ? await queueDetails(this.#core.home, name, { group }, options)
      : undefined;
    if (details !== undefined) {
      return { ...details, ...optional("hasGroups", this.#hostedWorkflow(name)?.hasQueueGroups) };
    }
    throw new TypeError(`Cannot read the queue of "${name}": the kind is not hosted with the option queue`);
  }

  /** Reads a page of the groups that have overrides or are paused, for the observer. */
  async ruledGroups(kind: string, after: string | undefined, limit: number): Promise<RuledGroup[]> {
    if (!this.#mayHaveQueue(kind)) throw noQueueError("read", kind);
    const rules = await askQueue(this.#core.home, kind, { type: "listRules", after, limit }) as [string, GroupRule][];
    return rules.map(([name, { pausedUntil, ...overrides }]) => ({
      name,
      ...Object.keys(overrides).length > 0 && { overrides: shownOverrides(overrides) },
      ...pausedUntil !== undefined && { isPaused: true, ...pausedUntil !== PAUSED_INDEFINITELY && { pausedUntil } },
    }));
  }

  /** Implements `entities.pauseQueue`. */
  async pause({ name }: Kind, options?: PauseOptions): Promise<boolean> {
    refuseUnknown(KNOWN_OPTIONS.pauseQueue, options);
    const group = groupIn(name, options);
    if (group !== undefined) this.#requireGroups(name, "pause");
    if (!this.#mayRestrict(name)) throw noQueueError("pause", name);
    // `until: undefined` throws, as `group: undefined` does: a time that was not found must not pause for good.
    const until = "until" in Object(options) ? endOfPause(options!.until!, this.#core.now()) : undefined;
    const isChanged = await askQueue(this.#routes, name, pauseRequest(group, until), options);
    if (isChanged === undefined) throw noQueueError("pause", name);
    if (!isChanged) return false;
    this.#emitRepaired("pause-queue", name, optional("group", options?.group));
    return true;
  }

  /** Implements `entities.resumeQueue`. */
  async resume({ name }: Kind, options?: GroupOptions): Promise<boolean> {
    refuseUnknown({ ...KNOWN_OPTIONS.queue, call: "resumeQueue()" }, options);
    const group = groupIn(name, options);
    const request: QueueMessage = group === undefined
      ? { type: "setPaused", isPaused: false }
      : { type: "resumeGroup", group };
    if (!this.#mayLiftRestrictions(name)) throw noQueueError("resume", name);
    const isChanged = await askQueue(this.#routes, name, request, options);
    if (isChanged === undefined) throw noQueueError("resume", name);
    if (isChanged) this.#emitRepaired("resume-queue", name, optional("group", options?.group));
    return isChanged as boolean;
  }

  /** Implements `entities.limitQueue`. */
  async limit({ name }: Kind, limits: Patch<QueueOverrides>, options?: GroupOptions): Promise<boolean> {
    refuseUnknown({ ...KNOWN_OPTIONS.queue, call: "The third argument of limitQueue()" }, options);
    const group = groupIn(name, options);
    const change = checkOverrides(name, limits, group === undefined ? KNOWN_OPTIONS.limits : KNOWN_OPTIONS.groupLimits);
    const onlyRemovesOverrides = Object.values(change).every((value) => value === null);
    const needsGroups = group !== undefined || change.groupRate || change.groupConcurrency;
    if (!onlyRemovesOverrides && needsGroups) this.#requireGroups(name, "limit");
    const request: QueueMessage = group === undefined
      ? { type: "override", change }
      : { type: "overrideGroup", group, change };
    const isPossible = onlyRemovesOverrides ? this.#mayLiftRestrictions(name) : this.#mayRestrict(name);
    const isChanged = isPossible ? await askQueue(this.#routes, name, request, options) : undefined;
    if (isChanged === undefined) {
      throw new TypeError(`Cannot limit the queue of "${name}": host the kind with a queue, such as { queue: {} }`);
    }
    if (isChanged) {
      this.#emitRepaired("limit-queue", name, { ...limitTextsOf(change), ...optional("group", options?.group) });
    }
    return isChanged as boolean;
  }

  /** Throws if the kind's queue has no groups. Only a process that hosts the kind can know that. */
  #requireGroups(kind: string, verb: string): void {
    if (this.#hostedWorkflow(kind)?.hasQueueGroups !== false) return;
    throw new TypeError(`Cannot ${verb} a group of "${kind}": host the kind with queue.group`);
  }

  /**
   * Whether the queue may be paused or limited. That is refused once the option `queue` was removed from the kind,
   * because new workflows would bypass the queue.
   */
  #mayRestrict(kind: string): boolean {
    return this.#mayHaveQueue(kind) && !this.#isHostedWithoutQueue(kind);
  }

  /**
   * Whether the queue may be resumed, or lose its overrides. That is allowed even after the option `queue` was removed,
   * because workflows may still wait in the queue.
   */
  #mayLiftRestrictions(kind: string): boolean {
    if (this.#isHostedWithoutQueue(kind)) this.#core.builtIns.need(QUEUES.name);
    return this.#mayHaveQueue(kind);
  }

  #mayHaveQueue(kind: string): boolean {
    const { builtIns, isClustered, hosted } = this.#core;
    return builtIns.has(QUEUES.name) || (isClustered && !hosted.has(kind));
  }

  #isHostedWithoutQueue(kind: string): boolean {
    const hosted = this.#hostedWorkflow(kind);
    return hosted !== undefined && hosted.admission.limits === undefined;
  }

  #hostedWorkflow(kind: string): HostedWorkflowKind | undefined {
    const hosted = this.#core.hosted.get(kind);
    return hosted instanceof HostedWorkflowKind ? hosted : undefined;
  }

  #emitRepaired(action: string, kind: string, details: Readonly<Record<string, string | number>>): void {
    this.#core.emit({ kind: "repaired", action, entity: kind, key: "", details });
  }
}

/**
 * Returns the stored name of the group that the options name, or undefined if they lack the option `group`.
 *
 * @throws {TypeError} If the group is invalid. That includes `undefined`, because a tenant that was not found would
 * otherwise select the whole queue.
 */
function groupIn(kind: string, options: GroupOptions | undefined): string | undefined {
  if (!("group" in Object(options))) return undefined;
  const { group } = options!;
  if (typeof group === "string" || Number.isFinite(group)) return shortIdOf(`${group}`);
  throw new TypeError(
    `Cannot use ${shown(group)} as a group of "${kind}": pass a string or a number, or no group for the whole queue`,
  );
}

function pauseRequest(group: string | undefined, until: number | undefined): QueueMessage {
  if (group !== undefined) return { type: "pauseGroup", group, until: until ?? PAUSED_INDEFINITELY };
  return until === undefined ? { type: "setPaused", isPaused: true } : { type: "pauseUntil", until };
}

function limitTextsOf(change: Patch<QueueOverrides>): Record<string, string> {
  const values = shownOverrides(change as QueueOverrides);
  return Object.fromEntries(limitNamesOf(values).map((name) => [name, limitText(values[name])]));
}

function noQueueError(verb: string, kind: string): TypeError {
  return new TypeError(`Cannot ${verb} the queue of "${kind}": host the kind with a queue, such as { queue: {} }`);
}
