/**
 * The fixed limits of membership, each with its reason.
 * @module
 */

/** Maximum queued updates. Each takes a few hundred bytes, and a peer could send updates about invented members. */
export const UPDATES_MAX = 20_000;

/**
 * Maximum pending indirect pings for other nodes. Beyond this the oldest is dropped; its requester has given up by
 * then.
 */
export const INDIRECT_PINGS_MAX = 1_000;

/** The largest plausible rise of an incarnation between two updates. A larger one is forged or faulty. */
export const INCARNATION_STEP_MAX = 1_000_000;

/**
 * How many suspicions a node refutes while no member connects to it. A lossy network causes one or two. More mean that
 * the node is unreachable, and further refutations would only make it flap.
 */
export const REFUTATIONS_MAX = 3;

/**
 * Up to this many members, a node that has joined announces itself to each one, since it connects to all of them
 * anyway. Larger clusters rely on gossip.
 */
export const ANNOUNCED_MAX = 64;
