/**
 * Picks a client's own cursor out of its awareness updates. A client also echoes every cursor that it hears, and
 * passing those on would send each move to everybody once for each client.
 *
 * @module
 */

import * as decoding from "lib0/decoding";
import * as encoding from "lib0/encoding";

/** The awareness state of one client. The JSON `null` removes it. */
export type Cursor = { readonly id: number; readonly clock: number; readonly json: string };

/** The cursor of one socket. */
export class OwnCursor {
  latest: Cursor | undefined;
  /** The cursors that the client has heard before it sent its own. A client that only watches has none. */
  readonly #others = new Set<number>();

  heard({ id }: Cursor): void {
    if (this.latest === undefined) this.#others.add(id);
  }

  /** Returns the client's own cursor, if an update has it. */
  take(update: Uint8Array): Cursor | undefined {
    const own = decodeCursors(update).find(({ id }) => this.latest ? id === this.latest.id : !this.#others.has(id));
    this.latest = own ?? this.latest;
    return own;
  }
}

/** An awareness update with one cursor. */
export function encodeCursor({ id, clock, json }: Cursor): Uint8Array {
  return encoding.encode((encoder) => {
    for (const number of [1, id, clock]) encoding.writeVarUint(encoder, number);
    encoding.writeVarString(encoder, json);
  });
}

function decodeCursors(update: Uint8Array): Cursor[] {
  const decoder = decoding.createDecoder(update);
  const cursors: Cursor[] = [];
  for (let left = decoding.readVarUint(decoder); left > 0; left--) {
    const id = decoding.readVarUint(decoder);
    const clock = decoding.readVarUint(decoder);
    cursors.push({ id, clock, json: decoding.readVarString(decoder) });
  }
  return cursors;
}
