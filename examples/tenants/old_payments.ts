/**
 * Finishes the payments that started before accounts had entries. A new program has none: delete this file, and its
 * import and the option `older` in payments.ts.
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import type { Entities, StepContext, WorkflowContext } from "@cinema/cinema/durable";
import { Accounts, type Payment } from "./payments.ts";

/** Version "0" of a payment. Its undos assume that the money has moved, so never skip or give up its steps. */
export async function oldPayment(
  { from, to, cents }: Payment,
  { step }: WorkflowContext<Payment>,
  entitiesOf: (tenant: string) => Entities,
): Promise<void> {
  await step("debit", ({ at }) => ask(at(Accounts, from)).add({ cents: -cents }), {
    undo: (_, { at }) => ask(at(Accounts, from)).add({ cents }),
  });
  const payee = ({ idempotencyKey }: StepContext) => ask(entitiesOf(to).at(Accounts, to, { idempotencyKey }));
  await step("credit", (ctx) => payee(ctx).add({ cents }), { undo: (_, ctx) => payee(ctx).add({ cents: -cents }) });
}
