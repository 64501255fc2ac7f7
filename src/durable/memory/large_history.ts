/**
 * The limit of a workflow's history, and the warning before it. A history that outgrew the heap would kill every
 * process that loads it.
 *
 * @module
 */

import { lineOf } from "../../base/data/short_text.ts";
import { warn } from "../../base/log.ts";
import { VALUE_LENGTH_MAX } from "../../keyed/limits.ts";
import { heapLimits } from "../../base/platform/heap.ts";
import { bulkLength } from "./memory_pressure.ts";

/** The share of the heap that one history may take. It is high, so that a history which fits is not held. */
const HISTORY_HEAP_SHARE = 0.75;

/** Matches a text that takes two bytes for each character. */
const WIDE_CHARACTER = /[\u0100-\uffff]/;

/** The size beyond which a history holds its workflow in this process. */
export function historyBytesMax(): number {
  return HISTORY_HEAP_SHARE * heapLimits().oldSpace;
}

/** The heap that the texts of these rows take. */
export function bytesOfTexts(rows: readonly { readonly text: string }[]): number {
  let bytes = 0;
  for (const { text } of rows) bytes += WIDE_CHARACTER.test(text) ? 2 * text.length : text.length;
  return bytes;
}

/** Says why a workflow with an oversized history is held, and how to continue it. */
export function oversizedHistoryText(): string {
  return `its history exceeds ${Math.round(historyBytesMax() / 2 ** 20)} MB, which is three quarters of the heap. ` +
    "To continue it, start the process with a larger heap (--max-old-space-size)";
}

/** Logs a warning when a growing history first becomes large, and each time its size doubles after that. */
export function warnOfLargeHistory(
  entityId: string,
  { from, to }: { readonly from: number; readonly to: number },
): void {
  const largeLength = Math.min(VALUE_LENGTH_MAX, bulkLength());
  const doublingsOf = (length: number): number => Math.floor(Math.log2(length / largeLength));
  if (to < largeLength || doublingsOf(to) <= doublingsOf(from)) return;
  const text = `Its history has reached ${Math.round(to / 2 ** 20)} M characters. At three quarters of the heap, ` +
    "the workflow will be held. Let steps return only what is new or where it is stored, or continue with again()";
  warn("large-history", `/${entityId}`, `${lineOf(`/${entityId}`, 200)}: ${text}`);
}
