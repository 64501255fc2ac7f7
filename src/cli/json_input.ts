/**
 * Reads the JSON of an input or a message, from an argument or from the standard input.
 * @module
 */

import { textOf } from "../../src/base/data/error_text.ts";
import type { CommandContext } from "./command.ts";
import { UsageError } from "./errors.ts";
import { INPUT_BYTES_MAX, INPUT_PUNCTUATION_MAX } from "./limits.ts";

/** The value of an operand, which is JSON or `-`. `what` names it in errors. */
export async function readJson(operand: string, what: string, { stdin }: CommandContext): Promise<unknown> {
  const text = operand === "-" ? await readText(stdin(), what) : operand;
  if (text.trim() === "") throw new UsageError(`The ${what} is empty, but must be JSON`);
  if (countPunctuation(text) > INPUT_PUNCTUATION_MAX) {
    throw new UsageError(`The ${what} has too many values: store the data elsewhere, and pass its id`);
  }
  try {
    return JSON.parse(text, (_, value: unknown, context?: { readonly source?: string }) => {
      if (typeof value !== "number" || isExact(value, context?.source ?? `${value}`)) return value;
      throw new UsageError(
        `The ${what} has the number ${context?.source}, which would be rounded: write it as a string`,
      );
    });
  } catch (cause) {
    if (cause instanceof UsageError) throw cause;
    const advice = operand === "-" ? "" : `. In a shell, write '{"id":17}' for an object, and '"text"' for a string`;
    throw new UsageError(`The ${what} is not valid JSON: ${textOf(cause)}${advice}`, { cause });
  }
}

/** Counts the brackets and commas outside of strings. */
function countPunctuation(json: string): number {
  let count = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    const char = json[at]!;
    if (char === "\\") at++;
    else if (char === '"') isInString = !isInString;
    else if (!isInString && "[]{},".includes(char)) count++;
  }
  return count;
}

/** Rounding a fraction is harmless, but a rounded whole number may be the id of something else. */
function isExact(value: number, source: string): boolean {
  return Number.isFinite(value) && (!/^-?\d+$/.test(source) || Number.isSafeInteger(value) || `${value}` === source);
}

async function readText(chunks: AsyncIterable<Uint8Array>, what: string): Promise<string> {
  const parts: Uint8Array<ArrayBuffer>[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > INPUT_BYTES_MAX) throw new UsageError(`The ${what} has more than ${INPUT_BYTES_MAX} bytes`);
    parts.push(new Uint8Array(chunk));
  }
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(await new Blob(parts).arrayBuffer());
  } catch (cause) {
    throw new UsageError(`The ${what} is not encoded in UTF-8`, { cause });
  }
}
