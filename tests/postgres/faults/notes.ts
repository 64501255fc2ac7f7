import type { Message } from "@cinema/cinema";
import { type Entity, entity } from "@cinema/cinema/durable";

interface Note extends Message {
  type: "note";
}

/** A kind that no node hosts, so its tells stay in the inbox. */
export const Notes: Entity<Note> = entity<Note>("note");
