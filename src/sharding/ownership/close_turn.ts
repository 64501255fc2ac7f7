/**
 * If all hosts of a kind close at once, the one with the greatest id closes last. So the others have a successor, as in
 * a rolling deployment, and their work and hooks can still call the kind.
 * @module
 */

import { runtimeOf } from "../../actor/system.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { watchFrozenTime } from "../../base/waiting/frozen_time.ts";
import { WAIT_SHARE } from "../../base/waiting/stop_deadline.ts";
import type { Sharding } from "./sharding.ts";

/** What a closing node offers. No kind has this name. */
const CLOSING = "/closing";

/** How long the news takes that another node has got the same signal. */
const NEWS_MS = 100;

/** Announces a close. After `work`, the last host of a kind waits for the other closing nodes, for half of its time. */
export async function awaitTurn(
  { peers, hosted, context: { clock, deadline, system } }: Sharding,
  work: unknown,
): Promise<void> {
  peers.offer(CLOSING, 1);
  let isFrozen = false;
  // A test may never advance its clock.
  const pause = async (): Promise<void> => {
    const frozen = Promise.withResolvers<void>();
    const stopWatching = watchFrozenTime(runtimeOf(system), () => {
      isFrozen = true;
      frozen.resolve();
    });
    await waitAtMost(clock, Math.min(NEWS_MS, deadline.work.leftMs(WAIT_SHARE)), frozen.promise).finally(stopWatching);
  };
  // All pause alike. Otherwise, one would get the keys of another just before it closes.
  await Promise.all([work, peers.members().length > 1 && pause()]);
  while (!isFrozen && deadline.work.leftMs(WAIT_SHARE) > 0) {
    const earlier = (node: string) => node === peers.self || (node < peers.self && peers.hosts(CLOSING).has(node));
    const isLast = hosted.keys().some((kind) => peers.hosts(kind).keys().every(earlier));
    if (!isLast || peers.hosts(CLOSING).keys().every((node) => node === peers.self)) return;
    // The last hosts of two kinds must not wait for each other.
    peers.withdraw(CLOSING);
    await pause();
  }
}
