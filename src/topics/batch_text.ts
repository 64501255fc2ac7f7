/**
 * The text of a batch. Its first part is JSON. Each run of items for one channel follows as a part of its own, with a
 * line for each item, so that the texts of items are not escaped and parsed twice.
 *
 * The receiver decodes each part separately, because an item that is a slice keeps its whole part in memory.
 * @module
 */

import type { Batch, Operation } from "./session.ts";

/** In the first part, the name of its channel stands for a run of items. */
type Head = readonly [node: string, uid: number, session: number, index: number, readonly (Operation | string)[]];

/** Returns the parts of a batch's text. None has a NUL, since JSON escapes those like line breaks. */
export function partsOfBatch({ node, uid, session, index, operations }: Batch): string[] {
  const outline: (Operation | string)[] = [];
  const runs: string[][] = [];
  for (const operation of operations) {
    if (operation[0] !== "item") outline.push(operation);
    else if (outline.at(-1) === operation[1]) runs.at(-1)!.push(operation[2]);
    else {
      outline.push(operation[1]);
      runs.push([operation[2]]);
    }
  }
  const head: Head = [node, uid, session, index, outline];
  return [JSON.stringify(head), ...runs.map((run) => run.join("\n"))];
}

export function batchOfParts(parts: readonly string[]): Batch {
  const [node, uid, session, index, outline]: Head = JSON.parse(parts[0]!);
  const operations: Operation[] = [];
  let at = 1;
  for (const entry of outline) {
    if (typeof entry !== "string") operations.push(entry);
    else for (const text of parts[at++]!.split("\n")) operations.push(["item", entry, text]);
  }
  return { node, uid, session, index, operations };
}
