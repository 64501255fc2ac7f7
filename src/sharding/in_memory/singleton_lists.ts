/**
 * Warns if the hosts of a kind differ in its option `always`. Only the owner of a key starts its singleton, so one that
 * is missing from the owner's list runs nowhere.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { hash } from "../../base/data/rendezvous.ts";
import { scheduleInBackground } from "../../base/waiting/background_timer.ts";
import { warn } from "../../base/log.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { Peers } from "../protocol/peers.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";

/** How long the hosts must be unchanged before a warning, because their lists may differ during a deployment. */
const STABLE_HOSTS_MS = 60_000;

/** Announces a digest of this node's list, and compares it with those of the other hosts until it has warned. */
export function watchSingletonLists(
  { name, always }: InMemoryKind,
  { kind, peers, clock }: { readonly kind: PlacedKind; readonly peers: Peers; readonly clock: Clock },
): ClockTimer {
  // The digest is advertised as the version of a pseudo-kind. No real kind has a slash in its name, so the names cannot
  // collide.
  const pseudoKind = `${name}/always`;
  const digest = hash([...new Set(always)].sort().join("\0"));
  if (always.length > 0) peers.offer(pseudoKind, digest);
  const check = (): void => {
    const digests = peers.hosts(pseudoKind);
    // A host without a digest does not count as different, because its list is empty: it sees this node's digest, and
    // logs the warning itself.
    const differs = (node: string) => (digests.get(node) ?? digest) !== digest;
    const differingNode = kind.stableMs < STABLE_HOSTS_MS ? undefined : kind.assignedNodes.find(differs);
    if (differingNode === undefined) {
      timer = scheduleInBackground(clock, STABLE_HOSTS_MS, check);
      return;
    }
    const text = `The node ${differingNode} hosts "${name}" with other keys in always. ` +
      "A singleton runs only if the node that owns its key lists it, so pass the same keys on every host";
    warn("singletons-differ", name, text);
  };
  let timer = scheduleInBackground(clock, STABLE_HOSTS_MS, check);
  return { cancel: () => timer.cancel() };
}
