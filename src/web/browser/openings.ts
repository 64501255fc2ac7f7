/**
 * Delays calls to a key while a `follow` with `last` is opening there. `last` counts back from when the gateway opens
 * the subscription, again on each reconnect until there is a cursor. The follower could miss the events of a call that
 * was handled before then.
 *
 * @module
 */

import type { FrameTarget } from "./wire.ts";

/** A `follow` subscription that has not received its first cursor yet. */
export interface NewFollower {
  readonly target: FrameTarget;
  /** Callbacks that resume the calls blocked on this follower. Undefined once it no longer blocks calls. */
  waiting: (() => void)[] | undefined;
  /** Whether a call to the same key was made after the follower was created. */
  hasCalls?: boolean;
}

/** The followers of one client that have no cursor yet. Each holds back the later calls to its key. */
export type Openings = Set<NewFollower>;

/** Unblocks the calls that are waiting for a follower to open. */
export function release(opening: NewFollower): void {
  const { waiting = [] } = opening;
  opening.waiting = undefined;
  for (const resume of waiting) resume();
}

/** Wraps `start`, so that a call waits until the key's existing `follow` subscriptions have opened. */
export function behind(openings: Openings, { kind, key }: FrameTarget, start: () => void): () => void {
  const ahead = [...openings].filter(({ target }) => target.kind === kind && target.key === key);
  for (const opening of ahead) opening.hasCalls = true;
  const resume = (): void => {
    const waiting = ahead.find(({ waiting }) => waiting)?.waiting;
    if (waiting) waiting.push(resume);
    else start();
  };
  return resume;
}
