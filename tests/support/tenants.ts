import { currentMeta, withMeta } from "../../mod.ts";

// deno-lint-ignore cinema/plain-language -- This is how programs declare the names of their meta.
declare module "../../src/actor/meta.ts" {
  interface Meta {
    tenant: string;
  }
}

/** Calls `act` with a tenant in its meta. */
export function as<R>(tenant: string, act: () => R): R {
  return withMeta({ tenant }, act);
}

/** The tenant of the current call. */
export function tenant(): string {
  return currentMeta().tenant ?? "nobody";
}
