/**
 * Text for terminals: escapes for the characters that are unsafe to print, and short forms of values.
 * @module
 */

import type { HoldAdvice } from "../../observer/stored/documents.ts";
import stringWidth from "string-width";

/** Characters that control a terminal, break a line or reorder it, and halves of surrogate pairs. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

let segmenter: Intl.Segmenter | undefined;

/** Writes unsafe characters as JSON escapes, so that a line of JSON keeps its meaning. */
export function printable(text: string): string {
  return text.replace(UNSAFE, (unsafe) => {
    return SHORT_ESCAPES[unsafe] ?? `\\u${unsafe.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/** A key or a name. It is quoted if it could otherwise be confused with the text around it, or with another name. */
export function label(name: string): string {
  return /^$|^[\s"]|\s$|\s\s|\\/.test(name) || printable(name) !== name ? JSON.stringify(name) : name;
}

/** A printable text, cut to a width. */
export function clip(text: string, width: number): string {
  let kept = "";
  let used = 0;
  segmenter ??= new Intl.Segmenter();
  for (const { segment } of segmenter.segment(text)) {
    used += stringWidth(segment);
    if (used > width) return `${kept}…`;
    if (used < width) kept += segment;
  }
  return text;
}

/** A time in UTC, in a form that `--since` takes. */
export function timeText(ms: number | undefined): string {
  return ms === undefined ? "" : new Date(ms).toJSON()?.replace(/\.\d+Z$/, "Z") ?? "never";
}

/** A duration, in its two largest units. */
export function durationText(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))}ms`;
  if (ms < 60_000) return `${Math.floor(ms / 100) / 10}s`;
  const minutes = Math.floor(ms / 60_000);
  const hours = Math.floor(minutes / 60);
  if (hours === 0) return `${minutes}m${Math.floor(ms / 1_000) % 60}s`;
  return hours < 24 ? `${hours}h${minutes % 60}m` : `${Math.floor(hours / 24)}d${hours % 24}h`;
}

/** An exact duration in one unit, as the options take it. */
export function periodText(ms: number): string {
  const units = [["d", 86_400_000], ["h", 3_600_000], ["m", 60_000], ["s", 1_000]] as const;
  const [unit, unitMs] = units.find(([, unitMs]) => ms % unitMs === 0) ?? ["ms", 1];
  return `${ms / unitMs}${unit}`;
}

/** A size in decimal units. */
export function sizeText(bytes: number): string {
  if (bytes < 1_000) return `${bytes} B`;
  const power = Math.min(Math.floor(Math.log10(bytes) / 3), 4);
  return `${(bytes / 1_000 ** power).toFixed(1)} ${"kMGT"[power - 1]}B`;
}

/** The tags of a workflow, as `--tag` takes them. */
export function tagsText(tags: Readonly<Record<string, string>> = {}): string {
  return Object.entries(tags).map(([name, value]) => `${label(name)}=${label(value)}`).join(" ");
}

/** The remedy for a hold, with the options that it needs on the command line. */
export function remedyText({ remedy, decision }: HoldAdvice): string {
  if (decision === "unmarked-call") return `${remedy} To keep them, use "cinema skip" with --step and --undo.`;
  return decision === "unknown-effect" ? `${remedy} To fail it, use "cinema skip" with --reject.` : remedy;
}
