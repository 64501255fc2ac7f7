import { ask } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import { Archives, type Entry, KINDS, type Sight } from "./actors.ts";
import { DELETED_KEY, nameOf, type Place } from "./plan.ts";

/** All that one actor has handled, in order, also before it was deleted. Positions count from 1. */
export class StoredLog {
  readonly place: Place;
  readonly entries: readonly Entry[];
  readonly #lives: readonly (readonly Entry[])[];
  readonly #positions: ReadonlyMap<string, number>;

  constructor(place: Place, lives: readonly (readonly Entry[])[]) {
    this.place = place;
    this.#lives = lives;
    this.entries = lives.flat();
    this.#positions = new Map(this.entries.map(({ id }, index) => [id, index + 1]));
  }

  static async read(entities: Entities, place: Place): Promise<StoredLog> {
    const options = { timeout: 60_000 };
    const archive = entities.at(Archives, nameOf(place));
    const earlier = place.key === DELETED_KEY ? await ask(archive).lives({}, options) : [];
    const current = await entities.at(KINDS[place.kind], place.key).send({ type: "dump" }, options);
    return new StoredLog(place, [...earlier, current as Entry[]]);
  }

  /** The ids of the entries with which a life has ended. */
  get deletions(): string[] {
    return this.#lives.slice(0, -1).map((life) => life.at(-1)!.id);
  }

  positionOf(id: string): number | undefined {
    return this.#positions.get(id);
  }

  entryOf(id: string): Entry | undefined {
    return this.entries[(this.positionOf(id) ?? 0) - 1];
  }

  /** Whether the actor's log has ever ended as a handler has seen it. */
  hasShown({ length, last }: Sight): boolean {
    return this.#lives.some((life) => length === 0 ? last === "" : life[length - 1]?.id === last);
  }

  /** The position of the last entry that a handler has seen. An empty log could be the start of any life. */
  positionSeen({ length, last }: Sight): number | undefined {
    if (length > 0) return this.positionOf(last);
    return this.#lives.length === 1 ? 0 : undefined;
  }
}
