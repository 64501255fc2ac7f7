/**
 * The 64-bit keys of protobuf maps. protobufjs decodes each as a hash of eight characters, and encodes any such text as
 * a hash. A hash cannot be told from a mistake such as "SKU-1234", so this module records which keys were decoded.
 * @module
 */

import protobuf from "protobufjs/minimal.js";
import { isUnsigned } from "./protobuf_scalars.ts";
import { type Fields, type ReflectedField, type ReflectedNamespace, schemaWrapper } from "./protobuf_schema.ts";

const hashesByMap = new WeakMap<object, ReadonlySet<string>>();

/** Records the 64-bit keys that the types of a schema decode from now on. */
export const recordDecodedKeys: (root: ReflectedNamespace) => void = schemaWrapper(hasLongKeys, (type) => {
  if (!Object.hasOwn(type, "decode")) return;
  const { decode } = type;
  const fields = type.fieldsArray.filter(hasLongKeys);
  type.decode = (...input) => {
    const message = decode.apply(type, input);
    for (const { name } of fields) {
      const map = message[name] as Fields;
      hashesByMap.set(map, new Set(Object.keys(map)));
    }
    return message;
  };
});

/** Whether protobufjs has decoded this key into this map. */
export function isDecodedKey(map: object, key: string): boolean {
  return hashesByMap.get(map)?.has(key) ?? false;
}

/** Converts a key that protobufjs has decoded. It is already decimal if the program has disabled `Long`. */
export function decimalKeyOf(key: string, keyType: string): string {
  const { Long, longFromHash } = protobuf.util;
  return Long && key.length === 8 ? `${longFromHash(key, isUnsigned(keyType))}` : key;
}

/** Whether a field is a map with 64-bit keys. */
export function hasLongKeys({ keyType }: ReflectedField): boolean {
  return keyType?.endsWith("64") ?? false;
}
