/**
 * Checks what clients send, before an actor gets it.
 *
 * @module
 */

import { Rejection } from "@cinema/cinema";

const BODY_CHARS_MAX = 4_096;

/** Reads the body of a request, which must be a small JSON object with no fields other than `names`. */
export async function readBody(request: Request, names: string[]): Promise<Record<string, unknown>> {
  let text = "";
  for await (const part of request.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += part;
    if (text.length > BODY_CHARS_MAX) {
      throw new Rejection(`The body must have at most ${BODY_CHARS_MAX} characters`, { code: "too-large" });
    }
  }
  const body = parse(text);
  // A misspelt field must not be mistaken for an omitted one.
  const unknown = Object.keys(body).find((name) => !names.includes(name));
  if (unknown !== undefined) throw invalid(`The field "${unknown}" is unknown: the fields are ${names.join(", ")}`);
  return body;
}

function parse(text: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    throw invalid("The body must be JSON");
  }
}

/** Whether a value can be the id of a wallet, a deposit or a transfer. */
export function isId(value: unknown): value is string {
  return typeof value === "string" && /^[\w-]{1,64}$/.test(value);
}

/** Checks such an id. */
export function checkId(name: string, value: unknown): string {
  if (isId(value)) return value;
  throw invalid(`"${name}" must be 1 to 64 letters, digits, "_" or "-"`);
}

/** Checks a whole number. */
export function checkInteger(name: string, value: unknown, { min, max }: { min: number; max: number }): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalid(`"${name}" must be a whole number from ${min} to ${max}`);
}

function invalid(message: string): Error {
  return new Rejection(message, { code: "invalid" });
}
