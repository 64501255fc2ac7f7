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
  readonly parent?: ReflectedNamespace | null;
  /** protobufjs calls this method of a root for each part, also a nested one or a field, that joins the schema. */
  _handleAdd?: (part: ReflectedNamespace) => void;
}

/** A message type. */
export interface ReflectedType extends ReflectedNamespace {
  /** The whole schema. */
  readonly root: ReflectedNamespace;
  readonly name: string;
  readonly fullName: string;
  readonly fields: Readonly<Record<string, ReflectedField>>;
  /** A cache of `fields`, which is stale while a field is being added. */
  readonly fieldsArray: readonly ReflectedField[];
  /** The class of decoded messages, whose prototype has the defaults. */
  readonly ctor: { readonly prototype: Fields };
  encode: MessageReader;
  decode: (...input: unknown[]) => Fields;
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

/**
 * Returns a function that wraps the methods of a schema's types, including the types that join it later. `wrap` is
 * called for each type with a field that `needsWrap`, and again whenever protobufjs generates its methods.
 */
export function schemaWrapper(
  needsWrap: (field: ReflectedField) => boolean,
  wrap: (type: ReflectedType) => void,
): (root: ReflectedNamespace) => void {
  const roots = new WeakSet<ReflectedNamespace>();
  const types = new WeakSet<ReflectedType>();
  const wrapType = (type: unknown): void => {
    if (!isReflected(type) || types.has(type) || !Object.values(type.fields).some(needsWrap)) return;
    types.add(type);
    const { setup } = type;
    type.setup = () => {
      setup.call(type);
      wrap(type);
      return type;
    };
    wrap(type);
  };
  const wrapAll = (part: ReflectedNamespace): void => {
    part.nestedArray?.forEach(wrapAll);
    wrapType(part);
  };
  return (root) => {
    if (roots.has(root)) return;
    roots.add(root);
    wrapAll(root);
    const handleAdd = root._handleAdd;
    if (handleAdd === undefined) return;
    root._handleAdd = (part) => {
      handleAdd.call(root, part);
      wrapType(isReflected(part) ? part : part.parent);
    };
  };
}
