/**
 * The parts of the reflection types of protobufjs that Cinema uses. A program may bring its own copy of that library.
 * @module
 */

/** The properties of a message, or the entries of a map. */
export type Fields = Record<string, unknown>;

/** A method that reads the values of a message. */
type MessageReader = (message: unknown, ...rest: unknown[]) => unknown;

/** A part of a schema, such as a package or a message type. */
export interface ReflectedNamespace {
  /** The parts inside it. An enum has none. */
  readonly nestedArray?: readonly ReflectedNamespace[];
}

/** A message type. */
export interface ReflectedType extends ReflectedNamespace {
  /** The whole schema. */
  readonly root: ReflectedNamespace;
  readonly name: string;
  readonly fullName: string;
  readonly fieldsArray: readonly ReflectedField[];
  /** The class of decoded messages, whose prototype has the defaults. */
  readonly ctor: { readonly prototype: Fields };
  encode: MessageReader;
  toObject: MessageReader;
  verify: MessageReader;
  /** Generates the type's methods, and resolves the features of its fields and enums. */
  setup: () => unknown;
}

/** An enum type. */
export interface ReflectedEnum {
  readonly values: Readonly<Record<string, number>>;
  /** The decoder of a closed enum, as in proto2, skips a number that has no name. */
  readonly _features?: { readonly "enum_type"?: string };
}

/** A field of a message type. */
export interface ReflectedField {
  /** The property that protobufjs reads. It is in camel case, unless the schema was parsed with `keepCase`. */
  readonly name: string;
  readonly protoName?: string;
  readonly jsonName?: string;
  readonly fullName: string;
  readonly type: string;
  /** Only a map has one. */
  readonly keyType?: string;
  readonly repeated: boolean;
  readonly required: boolean;
  /** Whether an absent value differs from the default. */
  readonly hasPresence: boolean;
  /** The field's `oneof`. An `optional` field of proto3 has one of its own. */
  readonly partOf: { readonly name: string } | null;
  /** A message type or an enum; `null` for a scalar. Set by `resolve()`. */
  readonly resolvedType: ReflectedType | ReflectedEnum | null;
  resolve(): unknown;
}

/** Whether a codec or the type of a field is a message type. */
export function isReflected(type: unknown): type is ReflectedType {
  return Array.isArray((type as Partial<ReflectedType> | null | undefined)?.fieldsArray);
}
