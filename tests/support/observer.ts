import { type Observer, observer, type ObserverOptions, type ObserverState } from "../../src/observer/mod.ts";
import type { ActorSystem } from "../../mod.ts";

/** The connection info that `Deno.serve` provides for a local client. */
export const HERE = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1" } } as const;

/** The token of {@linkcode observe}, and the header that presents it. */
export const TOKEN = "0123456789abcdef";
export const SIGNED_IN: Readonly<Record<string, string>> = { authorization: `Bearer ${TOKEN}` };

/** Creates an observer that answers {@linkcode get}. */
export function observe(system: ActorSystem, options?: ObserverOptions): Observer {
  return observer(system, { token: TOKEN, ...options });
}

/** Sends a request to the observer as a local browser would that has signed in. */
export function get(page: Observer, path: string, init: RequestInit = {}): Promise<Response> {
  return page(new Request(`http://localhost${path}`, { headers: SIGNED_IN, ...init }), HERE);
}

/** Fetches the observer's current state. */
export async function stateOf(page: Observer): Promise<ObserverState> {
  return await (await get(page, "/state")).json();
}
