/**
 * Declares a kind of workflow, by its name or with its code.
 * @module
 */

import type { AnyMessage } from "../../../message.ts";
import { declared } from "../../common/declarations.ts";
import { checkKindName, type JsonSafe, type Kind, type MessagesCheck, type Workflow } from "../../common/kind.ts";
import type { StrictContext } from "./code.ts";

/**
 * A kind of workflow that was declared with its code, so that `host` needs nothing else.
 *
 * @typeParam I The input.
 * @typeParam R The result.
 * @typeParam M The messages that it takes while it runs.
 */
export interface WorkflowWithCode<in out I, in out R = void, in out M extends AnyMessage = never>
  extends Workflow<I, R, M> {
  /** Its function, which a later version can list in `older`. */
  readonly code: (input: I, ctx: StrictContext<I, M>) => Promise<R>;
}

/**
 * Declares a kind of workflow with its code, from which its types are inferred. Such a kind is always strict, so its
 * clean-up belongs in `shield`.
 *
 * To take messages, annotate the context as `StrictContext<Input, Messages>`. Code that names its own kind, as in
 * `call(Orders, …)`, needs a return type.
 *
 * @throws {TypeError} If the name is invalid; see {@linkcode entity}.
 *
 * @example
 * ```ts
 * import { ActorSystem } from "@cinema/cinema";
 * import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const Orders = workflow("order", async ({ cents }: { cents: number }, { step }) => {
 *   return await step("charge", () => `${cents} paid`);
 * });
 *
 * await using system = new ActorSystem();
 * await using entities = await Entities.open(system, { store: new MemoryStore() });
 * entities.host(Orders);
 * await entities.at(Orders, "17").start({ cents: 900 });
 * assertEquals(await entities.at(Orders, "17").result(), "900 paid");
 * ```
 */
export function workflow<I = void, R = void, M extends AnyMessage = never>(
  name: string & JsonSafe<I> & JsonSafe<R> & ([M] extends [never] ? unknown : MessagesCheck<M>),
  code: (input: I, ctx: StrictContext<I, M>) => Promise<R>,
): WorkflowWithCode<I, R, M>;
/**
 * Declares a kind of workflow by its name alone: for a caller that must not load the code, or to pass the code to
 * `host`. The compiler checks that its input, result and messages can be stored.
 *
 * @throws {TypeError} If the name is invalid; see {@linkcode entity}.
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
export function workflow(name: string, code?: unknown): Kind {
  const kind = { name: checkKindName(name), "~workflow": true };
  // A released program may pass more, as in `names.map(workflow)`.
  return declared(typeof code === "function" ? { ...kind, code } : kind);
}

/**
 * The code and the options of a kind, from the arguments that follow it in `host` or `checkHistories`.
 *
 * @throws {TypeError} If a kind that has its code is given other code, or is not to be strict.
 */
export function codeAndOptions(kind: Kind, first: unknown, second: unknown): [code: unknown, options: object] {
  const { name, code } = kind as Partial<WorkflowWithCode<never>> & Kind;
  if (code === undefined || !("~workflow" in kind)) return [first, second ?? {}];
  if (typeof first === "function") {
    throw new TypeError(`Cannot give "${name}" other code: it was declared with its own, so pass only the options`);
  }
  const options: { readonly strict?: unknown } = first ?? {};
  if (options.strict === undefined || options.strict === true) return [code, { ...options, strict: true }];
  throw new TypeError(
    `Cannot host "${name}" with strict: ${options.strict}, because a kind that is declared with its code is always ` +
      "strict. Declare it by its name alone, and pass the code to host()",
  );
}
