/**
 * The commands that a node reads.
 * @module
 */

import { MessageError } from "@cinema/cinema";
import { oneLine } from "../support/one_line.ts";
import type { SessionCache } from "./cache.ts";

const HELP = "put KEY ITEM [TTL_MS], get KEY, touch KEY [TTL_MS] or delete KEY";
const TTL_MS = 3_600_000;

/** Runs one command. The result is one line, even if the command fails. */
export async function command(cache: SessionCache, line: string): Promise<string> {
  try {
    return oneLine(await perform(cache, line.trim().split(/\s+/)));
  } catch (error) {
    return oneLine(error instanceof MessageError ? `${error.name}, ${error.outcome}` : String(error));
  }
}

async function perform(cache: SessionCache, [verb, key, ...rest]: readonly string[]): Promise<string> {
  if (key === undefined) return HELP;
  switch (verb) {
    case "put": {
      const [item = "nothing", ttl] = rest;
      const evicted = await cache.put(key, { user: key, cart: [item] }, readTtlMs(ttl));
      return `kept by ${cache.homeOf(key)}${evicted === null ? "" : `, without ${evicted}`}`;
    }
    case "get": {
      const session = await cache.get(key);
      return session === null ? "no session" : `${session.cart} from ${cache.homeOf(key)}`;
    }
    case "touch":
      return await cache.touch(key, readTtlMs(rest[0])) ? "touched" : "no session";
    case "delete":
      return await cache.delete(key) ? "deleted" : "no session";
    default:
      return HELP;
  }
}

function readTtlMs(text: string | undefined): number {
  const ttlMs = Number(text ?? TTL_MS);
  if (Number.isFinite(ttlMs) && ttlMs >= 0) return ttlMs;
  throw new RangeError(`TTL_MS must be a number of milliseconds, but is "${text}"`);
}
