/**
 * Placement: which of several actors of one name gets a key.
 * @module
 */

import { rendezvous } from "../../src/actor/spi.ts";
import type { Location } from "./entry.ts";

/** The host of a key; the same on every node. When a host comes or goes, only the keys that it gains or had move. */
export function hostOfKey(key: string, hosts: readonly Location[]): Location | undefined {
  return rendezvous(key, hosts, ({ node }) => node);
}
