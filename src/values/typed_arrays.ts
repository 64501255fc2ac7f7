/**
 * The typed arrays besides `Uint8Array`, which only connections carry. They are not built-in types, because a program
 * may have registered one of these classes, and earlier releases could not read them from a store.
 * @module
 */

import { refuseDamage, type ValueType } from "./built_ins.ts";
import { isForeign } from "./json_loss.ts";

const ELEMENTS = "Int8 Uint8Clamped Int16 Uint16 Int32 Uint32 Float16 Float32 Float64 BigInt64 BigUint64";
const NAMES: readonly string[] = ELEMENTS.split(" ").map((element) => `${element}Array`);

/** The type of the typed array with this name, if there is one. Its data is a `Uint8Array` of the same memory. */
export function typedArrayNamed(name: string): ValueType | undefined {
  if (!NAMES.includes(name)) return undefined;
  return {
    name,
    encode: ({ buffer, byteOffset, byteLength }: ArrayBufferView) => new Uint8Array(buffer, byteOffset, byteLength),
    decode(data: unknown): unknown {
      const isWholeBuffer = data instanceof Uint8Array && data.length === data.buffer.byteLength;
      return isWholeBuffer ? new (Reflect.get(globalThis, name))(data.buffer) : refuseDamage();
    },
  };
}

/** The type of a typed array from any realm. A subclass has none, because it would arrive as its base class. */
export function typedArrayOf(value: object): ValueType | undefined {
  const type = ArrayBuffer.isView(value) ? typedArrayNamed((value as Uint8Array)[Symbol.toStringTag]) : undefined;
  if (type === undefined) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  const builtIn = Reflect.get(globalThis, type.name);
  return prototype === builtIn.prototype || isForeign(prototype, builtIn) ? type : undefined;
}
