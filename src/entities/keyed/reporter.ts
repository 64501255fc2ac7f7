/**
 * Reports all events and failures of durable actors to the program and its operators.
 * @module
 */

import { OutageLog } from "../../actor/runtime/reporting/outage_log.ts";
import { CinemaError } from "../../base/cinema_error.ts";
import { isRejection } from "../../values/rejection.ts";
import { Events } from "../../actor/events.ts";
import { textOf } from "../../base/data/error_text.ts";
import { lineOf } from "../../base/data/short_text.ts";
import type { DurableProbe } from "../../actor/runtime/reporting/instrument.ts";
import { warn } from "../../base/log.ts";
import type { LogRecord } from "../../base/log_record.ts";
import { type ActorSystem, runtimeOf } from "../../actor/system.ts";
import { advisoryWarnings, type DurableEvent, type Failure } from "../../keyed/events.ts";
import { EntityAddress } from "../../keyed/entity_ref.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import type { Routes } from "../../keyed/routes.ts";
import { entityIdOf, kindOf } from "../../keyed/entity_id.ts";
import { type Inspected, inspectedOf } from "./inspected.ts";

/** Routes that reject every message, because the address in a failure only identifies what failed. */
const REJECTING_ROUTES: Routes = {
  to(entityId) {
    throw mailboxClosedError(entityId, "the address in a failure takes no messages: use entities.at()");
  },
};

/**
 * Passes each event to the observer and the readers of `entities.events`. A failure is also counted in a metric and
 * passed to `onUnobservedFailure`.
 */
export class EventReporter {
  readonly events: Events<DurableEvent> = new Events();
  /** Telemetry, if enabled. */
  probe: DurableProbe | undefined;
  /** Returns the display name of the store. */
  storeName: () => string = () => "";
  /** Describes a failure of a workflow or a schedule. */
  workflowFailureOf: (event: DurableEvent) => Failure | undefined = () => undefined;
  readonly #system: ActorSystem;
  readonly #stores: Inspected;

  constructor(system: ActorSystem) {
    this.#system = system;
    this.#stores = inspectedOf(system);
  }

  /** Reports an event. Never throws, and never calls user code synchronously. */
  emit(event: DurableEvent): void {
    this.#stores.emit(event);
    this.events.emit(event);
    if (event.kind === "slow") {
      const id = `/${event.entity}/${event.key}`;
      warn("entities.slow", id, `${lineOf(id, 200)}: ${event.advice}`);
    }
    const { reports } = runtimeOf(this.#system);
    if (event.kind === "step-repeated") reports.log(repeatedStepRecord(event), event.workflow);
    if (event.kind === "store-silent" || event.kind === "store-answers") {
      reports.outages ??= new OutageLog(this.#system.clock);
      reports.outages.setResponding(this.storeName(), event.kind === "store-answers");
    }
    const failure = failureOf(event, this.workflowFailureOf);
    if (failure === undefined) return;
    const { entityId, text, cause, what, remedy = "" } = failure;
    if (advisoryWarnings.has(event)) {
      warn("entities.warning", `/${entityId}`, `${lineOf(`/${entityId}`, 200)}: ${text}`);
      return;
    }
    this.probe?.failed(event.kind, kindOf(entityId));
    const error = cause === undefined
      ? new CinemaError(text)
      : new CinemaError(`${text}: ${textOf(cause)}${remedy}`, { cause });
    // Drop the stack trace, which would only point to this function.
    error.stack = `${error}`;
    const addr = EntityAddress.of(REJECTING_ROUTES, entityId);
    const outageOf = event.kind === "store-silent" ? this.storeName() : undefined;
    const notes = { code: `entities.${event.kind}`, what, outageOf } as const;
    reports.failed({ addr, reason: "failed", error, isFatal: false }, notes);
  }
}

function repeatedStepRecord({ workflow, key, step }: Extract<DurableEvent, { kind: "step-repeated" }>): LogRecord {
  const subject = `/${entityIdOf(workflow, key)}`;
  const message = `${lineOf(subject, 200)}: The step "${lineOf(step, 200)}" has tries: 1, but may have run twice: it ` +
    "was running or waiting to begin at a restart. The doc comment of tries shows how to run a step at most once";
  return { level: "warn", code: "entities.step-repeated", subject, message };
}

/**
 * A note for failed sends. The event reports `doSend`, `trySend` and `tell()` all with the `source` `"doSend"`, which
 * could mislead a reader.
 */
const TELL_SOURCE_NOTE = ". It may have been sent with trySend or tell(), which are also reported as doSend";

/** Converts an event to a failure report, or returns undefined if it needs none. */
function failureOf(event: DurableEvent, describeOthers: EventReporter["workflowFailureOf"]): Failure | undefined {
  switch (event.kind) {
    case "delivery-failed": {
      const { entity, key, source, messageType, sender, tries, isRetried, error: cause } = event;
      const entityId = entityIdOf(entity, key);
      const message = sender === undefined ? `"${messageType}"` : `"${messageType}" from ${sender}`;
      if (source === "receive") {
        return { entityId, text: `The message ${message} is lost`, cause, what: "lost a message" };
      }
      const outcome = isRetried ? `failed on attempt ${tries}, and will be retried` : "failed, and will not be retried";
      const remedy = source === "doSend" ? TELL_SOURCE_NOTE : "";
      const failure = { entityId, text: `The ${source} ${message} ${outcome}`, cause, remedy };
      return isRejection(cause) ? { ...failure, what: "rejected a message" } : failure;
    }
    case "unreadable":
      return { entityId: entityIdOf(event.entity, event.key), text: `Cannot read ${event.what}`, cause: event.error };
    case "follow-failed":
      return { entityId: entityIdOf(event.entity, event.key), text: "Its followers are waiting", cause: event.error };
    case "gateway-failed": {
      const entityId = event.entity === "" ? "~gateway/clients" : entityIdOf(event.entity, event.key);
      return { entityId, text: `The gateway cannot ${event.action}`, cause: event.error };
    }
    case "projection-failed":
      return { entityId: `~projection/${event.name}`, text: `Stuck at event ${event.id}`, cause: event.error };
    case "projection-incomplete": {
      const text = `The projection misses the early events of ${event.actors} actors of "${event.entity}", ` +
        "which were compacted before it first started";
      return { entityId: `~projection/${event.name}`, text, cause: undefined };
    }
    case "scan-failed":
      return { entityId: `~store/${event.what}`, text: `The scan for ${event.what} failed`, cause: event.error };
    case "store-silent":
      return { entityId: "~store/connection", text: "The store does not respond", cause: event.error };
    case "changes-lost": {
      const kinds = [...new Set(event.shards.map(({ entity }) => `"${entity}"`))].sort().join(", ");
      const text =
        `The store has lost changes that it had confirmed, of ${kinds}. The actors continue from an earlier ` +
        "state. A synchronous standby prevents this in a failover";
      return { entityId: "~store/connection", text, cause: undefined };
    }
    case "strangers": {
      if (event.hasSameId) {
        const text = `Another process uses the store with this node's id, "${event.nodes[0]}". The two take each ` +
          "other's shards, and workflows may wait until one has stopped: give each process its own id";
        return { entityId: "~store/nodes", text, cause: undefined };
      }
      const remedy = "join them to it, end a process that has no node, or give each cluster a schema. " +
        "Replicas that were opened from a URL must reach each other: " +
        "set the option listen, or use one process with { store }. With listen: false they talk through the database";
      const text = `Nodes outside this cluster use the store (${event.nodes.join(", ")}): ${remedy}`;
      return { entityId: "~store/nodes", text, cause: undefined };
    }
    case "closed":
      return { entityId: "~store/connection", text: "Nothing can be stored any more", cause: event.error };
    case "step-failed":
    case "held":
    case "warning":
    case "schedule-skipped":
    case "schedule-failed":
    case "key-reused":
      return describeOthers(event);
    // These events need no failure report. For `not-stored` and `shard-lost`, each affected message is already reported
    // to its sender, or as a failed delivery.
    case "not-stored":
    case "shard-lost":
    case "committed":
    case "slow":
    case "repaired":
    case "step-repeated":
    case "undone":
    case "shard-taken":
    case "shard-given-up":
    case "store-answers":
      return undefined;
  }
}
