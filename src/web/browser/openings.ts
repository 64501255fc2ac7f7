/**
 * Keeps a call from overtaking a follower of its key. `last` counts back from when the gateway opens the subscription,
 * and does so again on each new socket until the follower has a cursor. A call that was handled before that would be
 * missed.
 * @module
 */

import type { FrameTarget } from "./wire.ts";

/** A follower that has no cursor yet. */
export interface NewFollower {
  readonly target: FrameTarget;
  /** Resumes the calls that wait for it. Undefined once it lets calls pass. */
  waiting: (() => void)[] | undefined;
  /** Whether a call to its key was made after it. */
  hasCalls?: boolean;
}

/** The followers of one client that have no cursor yet. Each holds back the later calls to its key. */
export type Openings = Set<NewFollower>;

/** Lets the calls pass that wait for a follower. */
export function release(opening: NewFollower): void {
  const { waiting = [] } = opening;
  opening.waiting = undefined;
  for (const resume of waiting) resume();
}

/** Wraps the start of a call, so that it waits for the followers that its key has now. */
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
