/**
 * Declares a kind of workflow, by its name or with its code.
 * @module
 */

import type { AnyMessage } from "../../actor/message.ts";
import { declared } from "../../keyed/declarations.ts";
import { checkKindName, type JsonSafe, type Kind, type MessagesCheck, type Workflow } from "../../keyed/kind.ts";
import { refuseMisplaced } from "../../base/options/check_options.ts";
import { KNOWN_OPTIONS } from "../known_options.ts";
import { ENGINE } from "../carried_engine.ts";
import * as engine from "../engine.ts";
import type { WorkflowContext } from "./code.ts";
import type { WorkflowWithCode } from "./kind.ts";

/**
 * Declares a kind of workflow: an async function with durable execution, which resumes after a crash without repeating
 * its completed steps. The input and result types are inferred from the function.
 *
 * Put side effects into {@linkcode WorkflowContext.step}. An uncaught `Rejection` runs the `undo` of each completed
 * step in reverse order, as in a saga. Any other uncaught error _holds_ the workflow: it is suspended until you fix or
 * repair it.
 *
 * After a cancellation or a return, new steps start only inside {@linkcode WorkflowContext.shield}. An `undo` needs no
 * shield.
 *
 * To receive messages, annotate the context as `WorkflowContext<Input, Messages>`. A function that refers to its own
 * kind, as in `call(Orders, …)`, needs an explicit return type.
 *
 * @param name The name under which the workflows are stored. Do not change it once data exists.
 * @param code The workflow function. It must be deterministic outside its steps; see {@linkcode WorkflowCode}.
 * @returns The kind, for {@linkcode Entities.host} and {@linkcode Entities.at}.
 * @throws {TypeError} If the name is empty, contains a `/`, or is longer than 100 characters.
 *
 * @example
 * ```ts
 * import { Entities, workflow } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const Orders = workflow("order", async ({ cents }: { cents: number }, { step }) => {
 *   return await step("charge", () => `${cents} paid`);
 * });
 *
 * await using entities = await Entities.open();
 * entities.host(Orders);
 * await entities.at(Orders, "17").start({ cents: 900 });
 * assertEquals(await entities.at(Orders, "17").result(), "900 paid");
 * ```
 */
export function workflow<I = void, R = void, M extends AnyMessage = never>(
  name: string & JsonSafe<I> & JsonSafe<R> & ([M] extends [never] ? unknown : MessagesCheck<M>),
  code: (input: I, ctx: WorkflowContext<I, M>) => Promise<R>,
): WorkflowWithCode<I, R, M>;
/**
 * Declares a kind of workflow by name only, for a caller that must not load the code. The compiler checks that the
 * input, result and messages can be stored.
 *
 * Prefer `workflow(name, code)` in the process that hosts the kind.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that the workflow receives.
 * @param name The name under which the workflows are stored.
 * @throws {TypeError} If the name is empty, contains a `/`, or is longer than 100 characters.
 *
 * @example
 * ```ts
 * import { workflow } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const Orders = workflow<{ cents: number }, string>("order"); // takes an order, gives a text
 * assertEquals(Orders.name, "order");
 * ```
 */
export function workflow<I, R = void, M extends AnyMessage = never>(
  name: string & JsonSafe<I> & JsonSafe<R> & ([M] extends [never] ? unknown : MessagesCheck<M>),
): Workflow<I, R, M>;
export function workflow(name: string, code?: unknown, misplaced?: unknown): Kind {
  refuseMisplaced("workflow()", misplaced ?? code, HOST_HINTS);
  const kind = { name: checkKindName(name), "~workflow": true, [ENGINE]: engine };
  // The second argument may be an index, as in `names.map(workflow)`.
  return declared(typeof code === "function" ? { ...kind, code } : kind);
}

const HOST_HINTS = Object.fromEntries(KNOWN_OPTIONS.workflow.names.map((name) => [name, `{ ${name} } in host()`]));
