import type { Observer, ObserverState } from "../../cluster/observer/mod.ts";

/** The connection info that `Deno.serve` provides for a local client. */
export const HERE = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1" } } as const;

/** Sends a request to the observer as a local browser would. */
export function get(page: Observer, path: string, init: RequestInit = {}): Promise<Response> {
  return page(new Request(`http://localhost${path}`, init), HERE);
}

/** Fetches the observer's current state. */
export async function stateOf(page: Observer): Promise<ObserverState> {
  return await (await get(page, "/state")).json();
}
