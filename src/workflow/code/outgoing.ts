/**
 * Implements the context's `call`, `start`, `tell` and `cancel`, which validate their arguments and issue commands to
 * other workflows and actors.
 * @module
 */

import { refuseText } from "../../base/options/check_number.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { randomUuid } from "../../base/random.ts";
import { checkKey, isWorkflow, type Kind, typeIn } from "../../keyed/kind.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { encodeMessage } from "../../keyed/value/storable.ts";
import { checkSize, encodeValue, reasonOf } from "../../store/value/workflow_values.ts";
import type { CallOptions } from "../api/code.ts";
import type { OutgoingCommand } from "../history/commands.ts";
import { STEP_TIMEOUT_MS } from "../limits.ts";
import type { CommandSink, StepBody } from "./context.ts";

/** See `WorkflowContext.call`. */
export function call(
  sink: CommandSink,
  kind: Kind,
  key: string,
  input: unknown,
  { undo, irreversible, timeout = Infinity }: CallOptions<never> = {},
): Promise<never> {
  const target = targetOf("call", kind, key);
  if (undo !== undefined && typeof undo !== "function") {
    throw new TypeError(`Cannot call /${target}: its undo must be a function`);
  }
  if (irreversible && (undo !== undefined || timeout !== Infinity)) {
    throw new TypeError(`Cannot call /${target}: an irreversible call can have no undo and no timeout`);
  }
  refuseText("timeout", timeout);
  if (!(timeout > 0)) throw new RangeError(`Cannot wait ${timeout} ms for /${target}: timeout must be > 0`);
  const fields = { text: encodeValue(input, "the input"), timeout: timeout === Infinity ? undefined : timeout };
  return issue(sink, "call", kind, key, fields, { ...SENT_BY_JOURNAL, undo: undo as StepBody["undo"], irreversible });
}

/** Implements `WorkflowContext.start`: issues the command that starts a detached workflow. */
export function start(sink: CommandSink, kind: Kind, key: string, input: unknown): Promise<never> {
  return issue(sink, "start", kind, key, { text: encodeValue(input, "the input") });
}

/** See `WorkflowContext.tell`. */
export function tell(sink: CommandSink, kind: Kind, key: string, message: AnyMessage): Promise<never> {
  const text = checkSize(encodeMessage(message, `the message "${typeIn(message)}"`), "the message");
  return issue(sink, "tell", kind, key, { text, toWorkflow: isWorkflow(kind) || undefined });
}

/** See `WorkflowContext.cancel`. */
export function cancel(sink: CommandSink, kind: Kind, key: string, reason?: string): Promise<never> {
  return issue(sink, "cancel", kind, key, { text: reasonOf(reason, "cancelled") });
}

function issue(
  sink: CommandSink,
  verb: OutgoingCommand["kind"],
  kind: Kind,
  key: string,
  { text, timeout, toWorkflow }: Pick<OutgoingCommand, "text" | "timeout" | "toWorkflow">,
  body: StepBody = SENT_BY_JOURNAL,
): Promise<never> {
  const make = (name: string): OutgoingCommand => {
    const noUndo = body.undo === undefined || undefined;
    return { kind: verb, name, id: randomUuid(), noUndo, to: { kind: kind.name, key }, text, timeout, toWorkflow };
  };
  return sink.issue(verb, `${verb} ${targetOf(verb, kind, key)}`, make, body);
}

/** A placeholder body. The journal sends outgoing commands, so the step runner runs only their undos. */
const SENT_BY_JOURNAL: StepBody = { run: () => {}, undo: undefined, tries: Infinity, timeout: STEP_TIMEOUT_MS };

function targetOf(verb: OutgoingCommand["kind"], kind: Kind, key: string): string {
  if (typeof kind?.name !== "string" || (verb !== "tell" && !isWorkflow(kind))) {
    const makers = verb === "tell" ? "entity() or workflow()" : "workflow()";
    throw new TypeError(`Cannot ${verb} "${kind?.name ?? kind}": the first argument must be a kind from ${makers}`);
  }
  return entityIdOf(kind.name, checkKey(key));
}
