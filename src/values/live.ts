/**
 * Live values stay in their process, and only a reference to them is sent. A connection passes its live types to the
 * codec. Stores and pages have none, so they neither write nor read such a reference.
 * @module
 */

/** How one connection writes and reads the references of one type. */
export interface LiveType {
  /** The name in its tag. */
  readonly name: string;
  /** The JSON data that refers to an object; undefined if that is of another type. Throws if it cannot be sent. */
  encode(part: object): unknown;
  /** The object that the data refers to. Throws if the data is damaged. */
  decode(data: unknown): object;
}

/** The live types of a connection, if it has any. */
export type LiveTypes = readonly LiveType[] | undefined;
