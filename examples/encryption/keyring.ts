/**
 * Encrypts chosen values with AES-256-GCM. Cinema gets only the ciphertext, so the plaintext reaches neither the store
 * nor its backups, the log or the observer.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { Rejection } from "@cinema/cinema";

const ALGORITHM = "aes-256-gcm";
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** Cinema truncates long error messages, and a truncated ciphertext cannot be decrypted. */
const ERROR_LENGTH_MAX = 200;

/** An encrypted string: the id of its key, a colon, and the nonce, ciphertext and authentication tag in Base64. */
export type Encrypted = string & { readonly "~encrypted": true };

/** A value cannot be decrypted. The message contains no plaintext. */
export class DecryptionError extends Error {
  override readonly name = "DecryptionError";
}

/** A set of keys, all of which decrypt, and one of which encrypts. */
export class Keyring {
  readonly #keys = new Map<string, Uint8Array>();
  readonly #currentId: string;

  /**
   * @param keys The keys by their ids, each as printed by `openssl rand -hex 32`. Never reuse an id for another key.
   * @param currentId The id of the key that encrypts. Nonces are random, so rotate it before 2^32 encryptions.
   */
  constructor(keys: Readonly<Record<string, string>>, currentId: string) {
    for (const [id, hex] of Object.entries(keys)) {
      const key = Buffer.from(hex, "hex");
      if (!/^[\w-]+$/.test(id)) throw new TypeError(`The key id "${id}" may only have letters, digits, _ and -`);
      if (key.length !== KEY_BYTES) throw new RangeError(`The key "${id}" must have 64 hexadecimal digits`);
      this.#keys.set(id, key);
    }
    if (!this.#keys.has(currentId)) throw new RangeError(`The keyring lacks its current key "${currentId}"`);
    this.#currentId = currentId;
  }

  /**
   * Encrypts a string; use `JSON.stringify` for other data. Each call gives a different ciphertext, so call it before
   * a start or inside a step, and never between steps.
   */
  encrypt(plaintext: string): Encrypted {
    const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    const cipher = createCipheriv(ALGORITHM, this.#keys.get(this.#currentId)!, nonce);
    const bytes = Buffer.concat([nonce, cipher.update(plaintext, "utf8"), cipher.final(), cipher.getAuthTag()]);
    return `${this.#currentId}:${bytes.toString("base64")}` as Encrypted;
  }

  /**
   * Decrypts a value with the key that has encrypted it.
   *
   * @throws {DecryptionError} If the key is missing or wrong, or the value was altered.
   */
  decrypt(value: Encrypted): string {
    const [, id, base64] = /^([\w-]+):([\w+/=]{40,})$/.exec(value) ?? [];
    if (id === undefined) throw new DecryptionError("Cannot decrypt a value that is not encrypted");
    const key = this.#keys.get(id);
    if (key === undefined) throw new DecryptionError(`Cannot decrypt a value: the keyring lacks the key "${id}"`);
    const bytes = Buffer.from(base64!, "base64");
    try {
      const decipher = createDecipheriv(ALGORITHM, key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
      decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
      return Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]).toString();
    } catch (cause) {
      throw new DecryptionError(`Cannot decrypt a value: it was altered, or the key "${id}" is wrong`, { cause });
    }
  }

  /**
   * Calls `run`, and encrypts the text of its error, because errors are stored and logged, and often quote their data.
   * The error loses its fields and its class, but a `Rejection` stays a `Rejection`.
   */
  async encryptErrors<T>(run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (error instanceof DecryptionError) throw error;
      const message = this.encrypt(String(error).slice(0, ERROR_LENGTH_MAX));
      throw error instanceof Rejection ? new Rejection(message) : new Error(message);
    }
  }
}
