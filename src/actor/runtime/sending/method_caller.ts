/**
 * The object that `ask` and `tell` return. An address does not know the names of its messages at run time, so a proxy
 * at the end of the prototype chain finds each name at its first use. A getter then takes over, which is several times
 * as fast.
 * @module
 */

import { type AnyAddress, isMethodName, methodOf } from "../../../values/method_stub.ts";

/** How many names get a getter: more than any program has, unless it takes them from its input. */
const GETTERS_MAX = 10_000;

/** Calling one of these with a message means that the result of `ask` or `tell` was mistaken for an address. */
const ADDRESS_METHODS = ["send", "doSend", "trySend"];

/** An object on which calling any method sends the message of that name. */
export class MethodCaller {
  static {
    let getters = 0;
    const find = (base: object, name: string | symbol, caller: object): unknown => {
      if (!isMethodName(name) || !(#to in caller)) return Reflect.get(base, name);
      if (getters++ < GETTERS_MAX) {
        Object.defineProperty(this.prototype, name, {
          get(this: MethodCaller) {
            return methodOf(this.#to, name, hintOf);
          },
        });
      }
      return methodOf(caller.#to, name, hintOf);
    };
    // deno-lint-ignore cinema/plain-language -- Nothing else can answer for names that are not known yet.
    Object.setPrototypeOf(this.prototype, new Proxy({}, { get: find }));
  }

  readonly #to: AnyAddress;

  constructor(to: AnyAddress) {
    this.#to = to;
  }
}

/** The remedy for a refused argument. A spread would lose the fields of a protobuf message that are 0 or empty. */
function hintOf(type: string, fields: unknown): string {
  if (ADDRESS_METHODS.includes(type)) return ". Use the address, not what ask() or tell() returns";
  const { name, decode, toObject } = Object(fields).constructor ?? {};
  if (typeof decode !== "function" || typeof toObject !== "function") return "";
  // The class of a reflection type has no name.
  return `${name ? "" : "a protobuf type"}. Convert it with its type's toObject(message, { defaults: true })`;
}

/** The error for a wrong address. The `id` of a {@linkcode MethodCaller} is a method, so its error names the remedy. */
export function wrongAddressError(action: string, given: { readonly id: string }, why: string): TypeError {
  if (!(given instanceof MethodCaller)) return new TypeError(`Cannot ${action} ${given?.id}: ${why}`);
  return new TypeError(`Cannot ${action} what ask() or tell() returns: ${why}. Pass the address that spawn() returned`);
}
