// The keyring of examples/encryption. `tests/postgres/examples_test.ts` repeats the last test on PostgreSQL.

import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { DecryptionError, type Encrypted, Keyring } from "../../examples/encryption/keyring.ts";
import { hostPayouts, Payouts } from "../../examples/encryption/payouts.ts";
import { Rejection } from "../../mod.ts";
import { Entities } from "../../src/durable/mod.ts";
import { longTest } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { recordLog } from "../support/recorded_log.ts";
import { assertPayoutStaysEncrypted } from "./encryption_story.ts";

needs("net", "read", "run", "write");

const newKey = (): string => randomBytes(32).toString("hex");
const first = newKey();
const keyring = new Keyring({ first }, "first");

Deno.test("a keyring decrypts the values of an earlier key, and never repeats a ciphertext", () => {
  const rotated = new Keyring({ first, second: newKey() }, "second");
  for (const text of ["", "Zoë 🎬", "x".repeat(500_000)]) {
    const value = keyring.encrypt(text);
    assertEquals(rotated.decrypt(value), text);
    assert(keyring.encrypt(text) !== value);
  }
});

Deno.test("decrypt() throws for a wrong key, a truncated value and plaintext", () => {
  const value = keyring.encrypt("An account number");
  assertThrows(() => new Keyring({ first: newKey() }, "first").decrypt(value), DecryptionError, '"first" is wrong');
  assertThrows(() => keyring.decrypt(value.slice(0, -4) as Encrypted), DecryptionError, "altered");
  assertThrows(() => keyring.decrypt("ada:1234" as Encrypted), DecryptionError, "not encrypted");
});

Deno.test("a keyring throws for a short key, an invalid id and a missing current key", () => {
  assertThrows(() => new Keyring({ first: "abcd" }, "first"), RangeError, "64 hexadecimal digits");
  assertThrows(() => new Keyring({ "a:b": first }, "a:b"), TypeError, "a:b");
  assertThrows(() => new Keyring({ first }, "second"), RangeError, "second");
});

Deno.test("encryptErrors() leaves the error of a missing key readable", async () => {
  const value = new Keyring({ second: newKey() }, "second").encrypt("text");
  const decrypt = () => Promise.resolve(keyring.decrypt(value));
  await assertRejects(() => keyring.encryptErrors(decrypt), DecryptionError, 'lacks the key "second"');
});

Deno.test("a step's long Rejection ends the payout with a message that the keyring can decrypt", async () => {
  using _log = recordLog();
  await using entities = await Entities.open();
  const reject = () => Promise.reject(new Rejection("語".repeat(5_000)));
  hostPayouts(entities, keyring, { holderOf: reject, pay: reject });
  const payout = entities.at(Payouts, "1");
  await payout.start({ cents: 900, account: keyring.encrypt("1234") });
  const { message } = await assertRejects(() => payout.result(), Rejection);
  assert(keyring.decrypt(message as Encrypted).startsWith("Rejection: 語"));
});

longTest("an encrypted payout on SQLite survives kills and a rotation, and leaks no plaintext", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  await assertPayoutStaysEncrypted(`${folder}/store.db`, async () => {
    return (await Array.fromAsync(Deno.readDir(folder), ({ name }) => Deno.readTextFile(`${folder}/${name}`))).join();
  });
});
