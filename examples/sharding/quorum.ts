/**
 * A static quorum for a cluster without a store: in a network partition, the nodes of the minority exit before the
 * majority takes their keys over.
 *
 * Each second, a node asks a voter on every node. If a quorum has not answered for 7 s, the node exits. With
 * {@linkcode QUORUM_TUNING}, the others wait at least 10 s before they declare it down. This rests on timing, and is no
 * lock. It holds under these conditions:
 *
 * - Pass `QUORUM_TUNING` as the `tuning` of every node. It sets `portClosedMs: Infinity`, so the keys of a node that
 *   was killed are unavailable for 10 s or more.
 * - Check the quorum before each side effect, by calling the function that `keepQuorum` returns. When a paused process
 *   resumes, a handler can run before the process notices that it has lost the quorum.
 * - Add a quorum to a running cluster in two deployments. First deploy `QUORUM_TUNING` and `startVoter`, and then
 *   deploy `keepQuorum`. If you deploy them together, the first new node finds no other voters, and never becomes
 *   ready.
 * - Expect each node to take 8 s longer to start. A new node cannot know whether other nodes are still running behind a
 *   partition. `keepQuorum` waits 8 s, so that any such nodes have exited.
 * - Do not overload the connections. A node checks its quorum with asks, which cannot be sent while `maxAsks` other
 *   asks are unanswered. After 7 s of that, the node exits.
 *
 * @module
 */

import { type ActorSystem, ask, type ClockTimer, MethodActor } from "@cinema/cinema";
import { ClusterClient, type ClusterNode, type MembershipConfig } from "@cinema/cinema/cluster";
import { protocol } from "@cinema/cinema/remote";

/**
 * The `tuning` that every node needs. A suspicion lasts at least four probe intervals, and a firewall that refuses
 * connections cannot shorten it. Do not set `suspicionMs` instead: if one node still reaches both sides of a partition,
 * a fixed time gets nodes declared down that have a quorum.
 */
export const QUORUM_TUNING: Partial<MembershipConfig> = {
  probeIntervalMs: 2_500,
  probeTimeoutMs: 500,
  suspicionMult: 4,
  portClosedMs: Infinity,
};

const POLL_INTERVAL_MS = 1_000;
const VOTE_TIMEOUT_MS = 2_000;
/** How long a vote counts. This must be well below the shortest suspicion. */
const VOTE_LIFETIME_MS = 7_000;

/** The options of {@linkcode keepQuorum}. */
export interface QuorumOptions {
  /** How many nodes must answer, including this one. Never run more than `2 * quorum - 1` nodes. */
  readonly quorum: number;
  /** Ends the process immediately, as `() => process.exit(1)` does. A drain would let its actors work on. */
  readonly exit: () => void;
}

class Voter extends MethodActor {
  vote(): void {}
}
const VoterProtocol = protocol(Voter, ["vote"]);

/** Lets this node count towards the quorum of all nodes. Call it once, before {@linkcode keepQuorum}. */
export function startVoter(system: ActorSystem, node: ClusterNode): void {
  node.register("voters", system.spawn(() => new Voter()), VoterProtocol, { group: true });
}

/**
 * Waits until this node has had a quorum for 8 s, and calls `exit` if it loses the quorum before it leaves. Await this
 * after the join, and only then host actors.
 *
 * @returns A function that calls `exit` if the quorum has expired. Call it before each outside effect, because a
 * process that wakes from a pause can run a handler before it notices the loss.
 * @throws {RangeError} If `quorum` is not a positive integer.
 * @throws {Error} If the node leaves during the wait.
 */
export async function keepQuorum(system: ActorSystem, node: ClusterNode, options: QuorumOptions): Promise<() => void> {
  const { quorum, exit } = options;
  if (!Number.isInteger(quorum) || quorum < 1) {
    throw new RangeError(`Cannot keep a quorum of ${quorum}: it must be a whole number of 1 or more`);
  }
  const { clock } = system;
  const client = new ClusterClient(node);
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => clock.schedule(ms, resolve));
  const hasLeft = (): boolean => node.members.some(({ id, status }) => id === node.id && status === "left");
  let expiry: { readonly at: number; readonly timer: ClockTimer } | undefined;

  function expire(): void {
    if (!hasLeft()) exit();
  }

  function extendUntil(at: number): void {
    if (hasLeft() || at <= (expiry?.at ?? clock.now())) return;
    expiry?.timer.cancel();
    expiry = { at, timer: clock.schedule(Math.max(0, at - clock.now()), expire) };
  }

  function poll(): void {
    if (hasLeft()) return expiry?.timer.cancel();
    clock.schedule(POLL_INTERVAL_MS, poll);
    // A vote counts from the question, because the reply may have been delayed.
    const expiresAt = clock.now() + VOTE_LIFETIME_MS;
    const answered = new Set<string | undefined>();
    for (const voter of client.remoteAddrs("voters", VoterProtocol)) {
      const id = voter.node;
      ask(voter).vote({}, { timeout: VOTE_TIMEOUT_MS }).then(() => {
        answered.add(id);
        if (answered.size >= quorum) extendUntil(expiresAt);
      }, ignoreMissingVote);
    }
  }

  function checkQuorum(): void {
    if (expiry !== undefined && clock.now() >= expiry.at) expire();
  }

  poll();
  while (expiry === undefined && !hasLeft()) await sleep(100);
  // A majority that restarts during a partition has never heard of the minority, whose votes must expire first.
  const readyAt = clock.now() + VOTE_LIFETIME_MS + POLL_INTERVAL_MS;
  while (clock.now() < readyAt && !hasLeft()) await sleep(100);
  if (hasLeft()) throw new Error(`Cannot wait for a quorum: the node ${node.id} has left`);
  checkQuorum();
  return checkQuorum;
}

/** A voter that fails to answer simply does not count. */
function ignoreMissingVote(): void {}
