/**
 * Puts a test between the entities and their store, to delay calls, fail them or end the process at them.
 * @module
 */

import type { Batch } from "../store/batch.ts";
import { type Backend, backendOf, type Commit, type Store } from "../store/store.ts";

/** Decides whether and when the calls to a store are made. A call without an interceptor passes unchanged. */
export interface Interceptor {
  /** Intercepts commits. */
  readonly commit?: (commit: () => Promise<Commit>, batch: Batch) => Promise<Commit>;
  /** Intercepts all other asynchronous calls. */
  readonly call?: <T>(call: () => Promise<T>, method: string) => Promise<T>;
}

/** Wraps a store so that its calls go through `interceptor`. Disposing of the wrapper does not close the store. */
export function interceptedStore(store: Store, interceptor: Interceptor): Store {
  const { name, exclusive, shared } = backendOf(store);
  const backend: Backend = {
    name,
    exclusive: exclusive && intercepted(exclusive, interceptor),
    shared: shared && ((clock) => intercepted(shared(clock), interceptor)),
  };
  return { "~engine": backend, [Symbol.asyncDispose]: () => Promise.resolve() };
}

/**
 * Carries a call to a store and its answer back, and rejects on a timeout. Only with `mayBeLate` can the call still
 * reach the store afterwards, like a statement whose connection has died.
 */
export type StoreLink = <T>(call: () => Promise<T>, mayBeLate?: boolean) => Promise<T>;

/** A store at the other end of a network: calls take time, and they or their answers can be lost. */
export function distantStore(store: Store, link: StoreLink): Store {
  return interceptedStore(store, {
    commit: (commit) => link(commit, true).catch((error): Commit => ({ kind: "unknown", error })),
    call: (call) => link(call),
  });
}

/** Finds the members by reflection, so that a method that is added to the contract cannot be forgotten here. */
function intercepted<T extends object>(inner: T, interceptor: Interceptor): T {
  const wrapper = {};
  for (let at: object = inner; at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const name of Object.getOwnPropertyNames(at)) {
      if (name === "constructor" || Object.hasOwn(wrapper, name)) continue;
      const get = (): unknown => Reflect.get(inner, name);
      const isMethod = typeof get() === "function";
      Object.defineProperty(wrapper, name, isMethod ? { value: methodOf(inner, name, interceptor) } : { get });
    }
  }
  return wrapper as T;
}

function methodOf(inner: object, name: string, interceptor: Interceptor): (...args: unknown[]) => unknown {
  return (...args) => {
    const call = <T>() => Reflect.apply(Reflect.get(inner, name), inner, args) as T;
    if (name === "shard") return intercepted(call<object>(), interceptor);
    // Such a method registers a listener, and returns at once.
    if (/^on[A-Z]/.test(name)) return call();
    const answer = name === "commit" ? interceptor.commit?.(call, args[1] as Batch) : interceptor.call?.(call, name);
    return answer ?? call();
  };
}
