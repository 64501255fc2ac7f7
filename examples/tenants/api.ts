/**
 * The gateway of one store, which admits only the tenants of that store.
 *
 * @module
 */

import type { Entities } from "@cinema/cinema/durable";
import { type Gateway, gateway } from "@cinema/cinema/web";
import { storeOf } from "./directory.ts";
import { Accounts, type Payment, Payments } from "./payments.ts";

type Order = Omit<Payment, "from">;

/** A Standard Schema, written out so that the example needs no package such as Zod. */
const ORDER = {
  "~standard": {
    version: 1,
    vendor: "example",
    validate(input: unknown): { value: Order } | { issues: { message: string }[] } {
      const { to, cents } = Object(input);
      const isValid = storeOf(to) !== undefined && Number.isSafeInteger(cents) && cents > 0;
      return isValid ? { value: { to, cents } } : { issues: [{ message: "Name a tenant as to, and whole cents > 0" }] };
    },
  },
} as const;

/** Serves the accounts and payments of the store with this name. */
export function openApi(store: string, entities: Entities): Gateway<unknown> {
  return gateway(entities, {
    origins: [],
    // This example trusts any tenant's name as its token. A real program looks the token up, or checks its signature.
    // Clients choose the path, so without the check of the store they could create their actors in the wrong one.
    authenticate: (tenant = "") => storeOf(tenant) === store ? { id: tenant } : undefined,
    kinds: ({ expose, accept }) => ({
      account: expose(Accounts, { allow: ({ id }, key) => key === id, send: { balance: accept() } }),
      payment: expose(Payments, {
        allow: ({ id }, key) => key.startsWith(`${id}/`),
        start: accept(ORDER, (order, { id }) => ({ ...order, from: id })),
      }),
    }),
  });
}
