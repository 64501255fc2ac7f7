// One process in the life of a payout of examples/encryption. It takes a store, a stage, and the keys as JSON.

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { serveObserver } from "@cinema/cinema/observer";
import { Entities } from "@cinema/cinema/durable";
import { Keyring } from "../../examples/encryption/keyring.ts";
import { hostPayouts, Payouts } from "../../examples/encryption/payouts.ts";

const [store, stage, json] = process.argv.slice(2);
const keys = JSON.parse(json!);
const keyring = new Keyring(keys, Object.keys(keys).at(-1)!);
const entities = await Entities.open(store!);
const { url } = await serveObserver(entities, { admin: true });
console.log(url);

let attempts = 0;
hostPayouts(entities, keyring, {
  holderOf: () => Promise.resolve("SECRET holder"),
  pay({ account, holder }) {
    if (stage !== "start") return Promise.resolve(`${holder}, ${account}`);
    // Cinema logs a step's third failure.
    if (++attempts <= 3) return Promise.reject(new Error(`Cannot pay ${holder}`, { cause: { account } }));
    console.log("Outcome: paying");
    return new Promise(() => {});
  },
});

const payout = entities.at(Payouts, "readable-key");
await payout.start({ cents: 900, account: keyring.encrypt("SECRET account") });
if (stage === "hold") {
  while ((await payout.status()).kind !== "held") await sleep(20);
  console.log("Outcome: held");
} else {
  const receipt = await payout.result();
  const isRight = keyring.decrypt(receipt) === "SECRET holder, SECRET account";
  console.log(`Outcome: ${isRight ? "paid" : "wrong"} under the ${receipt.split(":")[0]} key`);
}
