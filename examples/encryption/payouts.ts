/**
 * A workflow whose input, step results, errors and result contain personal data only in encrypted form.
 *
 * @module
 */

import { type Entities, type Workflow, workflow } from "@cinema/cinema/durable";
import type { Encrypted, Keyring } from "./keyring.ts";

/** The amount stays readable for operators, and the account number does not. */
export interface Payout {
  cents: number;
  account: Encrypted;
}

/** The service that needs the plaintext. */
export interface Bank {
  holderOf(account: string): Promise<string>;
  /** Resolves with a receipt. */
  pay(payment: { account: string; holder: string; cents: number; idempotencyKey: string }): Promise<string>;
}

export const Payouts: Workflow<Payout, Encrypted> = workflow<Payout, Encrypted>("payout");

/** Lets this process run payouts. */
export function hostPayouts(entities: Entities, keyring: Keyring, bank: Bank): void {
  entities.host(Payouts, async (payout, { step }) => {
    // The code decrypts between steps, where a missing key holds the workflow. In a step, it would use up the tries.
    const account = keyring.decrypt(payout.account);
    const encryptedHolder = await step("look up", async () => keyring.encrypt(await bank.holderOf(account)));
    const holder = keyring.decrypt(encryptedHolder);
    return await step("pay", async ({ idempotencyKey }) => {
      return keyring.encrypt(await bank.pay({ account, holder, cents: payout.cents, idempotencyKey }));
    }, { irreversible: true });
  }, { steps: { around: (_, run) => keyring.encryptErrors(run) } });
}
