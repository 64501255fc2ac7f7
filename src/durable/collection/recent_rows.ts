/**
 * Notices a row that is changed after its async turn, by work that the handler did not await. The change is not stored.
 * @module
 */

import { ROW_OVERHEAD } from "../store/rows.ts";
import { warnOfLostFields } from "../value/lost_fields.ts";
import { encode } from "../value/storable.ts";
import { RECENT_ROWS_LENGTH_MAX } from "./limits.ts";
import { rowName, type UsedRow } from "./invocation_rows.ts";

interface RecentTurn {
  readonly rows: readonly UsedRow[];
  readonly length: number;
  readonly report: (row: string) => void;
}

/** The rows of the last turn of each actor of a kind, if that turn was async. */
export class RecentRows {
  /** By actor, the oldest first. */
  readonly #turns: Map<object, RecentTurn> = new Map();
  #length = 0;

  /** Keeps the rows of a turn until `check`. If there is no room, older turns are checked now. */
  keep(actor: object, rows: readonly UsedRow[], report: (row: string) => void): void {
    const length = rows.reduce((sum, { text }) => sum + ROW_OVERHEAD + text.length, 0);
    if (this.#length + length > RECENT_ROWS_LENGTH_MAX) {
      for (const older of this.#turns.keys()) {
        this.check(older);
        // Half of the room is freed at once, because a Map gets slow if each loop begins with many deleted entries.
        if (this.#length + length <= RECENT_ROWS_LENGTH_MAX / 2) break;
      }
    }
    this.#turns.set(actor, { rows, length, report });
    this.#length += length;
  }

  /** Reports a row of an actor that has changed since its turn, and forgets the rows. Call it before the next turn. */
  check(actor: object): void {
    if (this.#length === 0) return;
    const turn = this.#turns.get(actor);
    if (turn === undefined) return;
    this.#turns.delete(actor);
    this.#length -= turn.length;
    const changed = turn.rows.find(isChanged);
    if (changed !== undefined) turn.report(rowName(changed.name, changed.key));
  }
}

function isChanged({ name, key, value, text }: UsedRow): boolean {
  try {
    // A getter may change by itself, and has a warning of its own.
    return encode(value, "a row") !== text && !warnOfLostFields(value, () => rowName(name, key));
  } catch {
    // It could be stored before.
    return true;
  }
}
