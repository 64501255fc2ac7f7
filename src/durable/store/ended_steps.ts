/**
 * Removes the answers to a workflow's step that the step could not delete by their ids: those to attempts of an earlier
 * run, and to messages that were still on their way at its end.
 *
 * The id of each such answer has the idempotency key of the step. Once no attempt can follow, the workflow stores a
 * note with that key among its own answers. The note expires after a day, by which time late duplicates have arrived,
 * and housekeeping then removes the answers with it. An earlier release removes only the note, which is safe.
 * @module
 */

import { randomUuid } from "../../random.ts";
import { ANSWER_KEPT_MS, STEP_ANSWER_KEPT_MS } from "../common/limits.ts";
import type { AnsweredId, AnsweredRow } from "./turn.ts";

/** The `stream` of a spent answer that stands for all answers to the step whose idempotency key is its `id`. */
export const EVERY_ACTOR = "";

const NOTE_PREFIX = "ended-step:";

/** The id of a note. That of an answer to a message has a space. */
const NOTE_ID = /^ended-step:([\w-]+):[\w-]+$/;

/** The end of the id that `AttemptSends` gives to a message: the key of the step, and a number. */
const STEP_ANSWER_ID = / ([\w-]+) [\d.]+$/;

/** The position of an answer in the order of expiry. */
export type AnswerPosition = readonly [until: number, stream: string, id: string];

/** The answers of a whole store. */
export interface AnswerTable {
  /** The next page of the answers that expire by `untilMax`, and whose id begins with `prefix`. */
  page(prefix: string, untilMax: number, after: AnswerPosition): Promise<readonly AnswerPosition[]>;
  delete(answers: readonly AnsweredId[]): Promise<unknown>;
}

/** The note that a step or an undo has ended. Its id is unique, because a store refuses a commit that repeats one. */
export function endedStepNote(idempotencyKey: string, now: number): AnsweredRow {
  const id = `${NOTE_PREFIX}${idempotencyKey}:${randomUuid()}`;
  const at = Math.floor(now);
  return { id, content: "", answer: "{}", at, until: at + ANSWER_KEPT_MS };
}

/** Removes the answers to the steps whose notes have expired at `now`. Call it before expired rows are removed. */
export async function removeAnswersToEndedSteps(table: AnswerTable, now: number): Promise<void> {
  const ended = new Set<string>();
  for await (const notes of pagesOf(table, NOTE_PREFIX, { from: 0, to: now })) {
    for (const key of notes.flatMap(({ id }) => NOTE_ID.exec(id)?.[1] ?? [])) ended.add(key);
  }
  if (ended.size === 0) return;
  // Only answers to steps are kept this long, so the many that have the keys of clients are not read.
  const expiry = { from: now + 2 * ANSWER_KEPT_MS, to: now + STEP_ANSWER_KEPT_MS };
  for await (const answers of pagesOf(table, "", expiry)) {
    const spent = answers.filter(({ id }) => ended.has(STEP_ANSWER_ID.exec(id)?.[1] ?? ""));
    if (spent.length > 0) await table.delete(spent);
  }
}

async function* pagesOf(
  table: AnswerTable,
  prefix: string,
  expiry: { readonly from: number; readonly to: number },
): AsyncGenerator<AnsweredId[]> {
  for (let after: AnswerPosition = [Math.floor(expiry.from), "", ""];;) {
    const page = await table.page(prefix, Math.floor(expiry.to), after);
    if (page.length === 0) return;
    yield page.map(([, stream, id]) => ({ stream, id }));
    after = page.at(-1)!;
  }
}
