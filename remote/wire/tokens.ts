/**
 * A token is the secret name of an actor whose address was sent in a message. Whoever knows it can call that actor.
 * @module
 */

import type { Random } from "../../src/actor/spi.ts";

/** The invisible character avoids clashes with users' names. */
const PREFIX = "\u2063#";

const TOKEN = /^\u2063#[0-9a-f]{32}$/;
const TOKENS = /\u2063#[0-9a-f]{32}/g;

/** Creates a token of 128 random bits. */
export function newToken(random: Random): string {
  return PREFIX + random.bytes(16).toHex();
}

/** Whether a name has the form of a token. */
export function isToken(name: string): boolean {
  return TOKEN.test(name);
}

/** Returns a text that may be shown, although it names the target of a frame. */
export function withoutTokens(text: string): string {
  return text.replace(TOKENS, "(a sent address)");
}
