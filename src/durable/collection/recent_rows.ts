/**
 * Detects rows mutated after an async turn by work that the handler did not await. Such changes are not stored.
 * @module
 */

import { ROW_OVERHEAD } from "../../store/rows.ts";
import { warnOfLostFields } from "../../store/value/lost_fields.ts";
import { encode } from "../../keyed/value/storable.ts";
import { RECENT_ROWS_LENGTH_MAX } from "./limits.ts";
import { rowName, type UsedRow } from "./invocation_rows.ts";

interface RecentTurn {
  readonly rows: readonly UsedRow[];
  readonly length: number;
  readonly report: (row: string) => void;
}

/** Retains the rows used in each actor's latest turn, if it was async, to detect late mutations. One per kind. */
export class RecentRows {
  /** The retained turn of each actor, oldest first. */
  readonly #turns: Map<object, RecentTurn> = new Map();
  #length = 0;

  /** Retains a turn's rows until `check`. Over the size limit, the oldest turns are checked and evicted now. */
  keep(actor: object, rows: readonly UsedRow[], report: (row: string) => void): void {
    const length = rows.reduce((sum, { text }) => sum + ROW_OVERHEAD + text.length, 0);
    if (this.#length + length > RECENT_ROWS_LENGTH_MAX) {
      for (const older of this.#turns.keys()) {
        this.check(older);
        // Evict down to half the limit, because iterating a Map that starts with many deleted entries is slow.
        if (this.#length + length <= RECENT_ROWS_LENGTH_MAX / 2) break;
      }
    }
    this.#turns.set(actor, { rows, length, report });
    this.#length += length;
  }

  /** Reports a row mutated since the actor's last turn, and releases the rows. Call it before the next turn. */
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
    // A getter's value can change without a mutation, so getters get a separate warning.
    return encode(value, "a row") !== text && !warnOfLostFields(value, () => rowName(name, key));
  } catch {
    // The row was encodable at the end of its turn, so an encoding error means that it has changed.
    return true;
  }
}
