/**
 * One release of a kind: what its stored states depend on, and its row in the store.
 * @module
 */

import { hash } from "../../internal/rendezvous.ts";
import { TAGGED } from "../../values/tags.ts";
import type { ReleaseRow } from "../store/store.ts";
import { fieldsIn, isWithin, type Path, setAt } from "../value/paths.ts";
import { decode, encode, type Fields, isFields } from "../value/storable.ts";
import { typeOf } from "../value/types.ts";
import type { InitialState } from "./initial_state.ts";

/** A field of an initial state. */
export interface Default {
  readonly path: Path;
  /** See {@linkcode typeOf}. */
  readonly type: string;
  /**
   * Its encoded value. That of an object with fields is empty, because they are defaults of their own. It is decoded
   * only for an actor that needs it, since the running code may no longer have its class.
   */
  readonly text: string;
}

/**
 * The data of a row. Every node reads all releases of a kind, including nodes that only know JSON. So the defaults that
 * need tags are kept apart, in a field that those nodes ignore.
 */
interface RowData {
  readonly defaults: Fields;
  readonly drawn: readonly Path[];
  readonly tagged?: readonly Default[] | undefined;
}

/** The code of a kind, as far as its stored states depend on it. */
export class Release {
  readonly id: string;
  /** How many migrations it has. */
  readonly version: number;
  /** The fields of its initial state, parents first. */
  readonly defaults: readonly Default[];
  /** The fields for which each actor needs a default of its own. */
  readonly drawn: readonly Path[];
  /**
   * A text that is equal for releases with the same migrations, fields and types. A changed default of the same type
   * makes no new release, because an actor gets the first one that there was for its field.
   */
  readonly shape: string;
  readonly #types: ReadonlyMap<string, string>;

  private constructor(version: number, defaults: readonly Default[], drawn: readonly Path[], id?: string) {
    this.version = version;
    this.defaults = defaults;
    this.drawn = drawn;
    this.#types = new Map(defaults.map(({ path, type }) => [JSON.stringify(path), type]));
    this.shape = `${version}${[...this.#types].map(([name, type]) => name + type).sort()}`;
    this.id = id ?? hash(this.shape).toString(36) + hash(`${this.shape}.`).toString(36);
  }

  /** The release of code with this initial state and this number of migrations. */
  static of({ sample, drawn }: InitialState, version: number): Release {
    const isPartOfDrawn = (path: Path) => drawn.some((parent) => parent.length < path.length && isWithin(path, parent));
    return new Release(version, defaultsIn(sample).filter(({ path }) => !isPartOfDrawn(path)), [...drawn]);
  }

  static fromRow({ id, version, text }: ReleaseRow): Release {
    const { defaults, drawn, tagged = [] }: RowData = JSON.parse(text);
    return new Release(version, [...defaultsIn(defaults), ...tagged], drawn, id);
  }

  toRow(): ReleaseRow {
    const defaults: Fields = {};
    const tagged: Default[] = [];
    for (const field of this.defaults) {
      if (field.text.startsWith(TAGGED)) tagged.push(field);
      else setAt(defaults, field.path, decode(field.text));
    }
    const data: RowData = { defaults, drawn: this.drawn, tagged: tagged.length === 0 ? undefined : tagged };
    return { id: this.id, version: this.version, text: JSON.stringify(data) };
  }

  /** The type of a field of its initial state; undefined if it has no such field. */
  typeAt(path: Path): string | undefined {
    return this.#types.get(JSON.stringify(path));
  }

  /** Whether a field belongs to an object in which the release noticed new fields, unlike an empty dictionary. */
  isInRecord(path: Path): boolean {
    const parent = path.slice(0, -1);
    const isSibling = (field: Default) => field.path.length === path.length && isWithin(field.path, parent);
    return path.length === 1 || this.defaults.some(isSibling);
  }
}

function defaultsIn(state: object): Default[] {
  return Array.from(fieldsIn(state), ([path, value]) => {
    return { path, type: typeOf(value), text: isFields(value) ? "{}" : encode(value, "the initial state")! };
  });
}
