/**
 * Encryption: a payout is started with one key, and finished by a worker that has rotated to the next.
 *
 * Run it, without any permission:
 *
 *     deno run examples/encryption/main.ts
 *
 * It prints:
 *
 *     Paid 900 cents to Ada Lovelace, account 1234-5678
 *     The history contains the account number: false
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import { Entities } from "@cinema/cinema/durable";
import { Keyring } from "./keyring.ts";
import { hostPayouts, Payouts } from "./payouts.ts";

// A real service reads its keys from a secret manager or the environment.
const keys = { first: randomBytes(32).toString("hex"), second: randomBytes(32).toString("hex") };
const keyring = new Keyring(keys, "first");

await using entities = await Entities.open();
hostPayouts(entities, new Keyring(keys, "second"), {
  holderOf: () => Promise.resolve("Ada Lovelace"),
  pay: ({ cents, holder, account }) => Promise.resolve(`Paid ${cents} cents to ${holder}, account ${account}`),
});

const payout = entities.at(Payouts, "17");
await payout.start({ cents: 900, account: keyring.encrypt("1234-5678") });
console.log(keyring.decrypt(await payout.result()));
const history = JSON.stringify(await payout.history());
console.log(`The history contains the account number: ${history.includes("1234-5678")}`);
