/**
 * Every bound and default of the bridge to Cinema-rs clusters, with its reason.
 * @module
 */

/** Bytes of the largest message to or from an actor, as in the remote layer. */
export const FRAME_BYTES_MAX = 16_777_216;

/** Bytes that the outer frame may add to a message: the name of its node, and a few tags. */
export const OUTER_BYTES_MAX = 1_024;

/** Bytes of the largest gossip that is accepted as an answer: a hundred thousand actors with names of usual length. */
export const GOSSIP_BYTES_MAX = 8_388_608;

/** Bytes of incomplete frames on all accepted connections. Limited because the peers are unauthenticated. */
export const UNFINISHED_BYTES_MAX = 67_108_864;

/** The most incoming connections. Beyond this, the one that was silent the longest is closed. */
export const CONNECTIONS_MAX = 1_000;

/** The deadline for a connection's first frame. Cinema-rs connects only when it has something to send. */
export const FIRST_FRAME_MS = 5_000;

/** The deadline for completing a later frame. Only time spent waiting for data counts. */
export const FRAME_MS = 30_000;

/** The maximum number of known peers. Cinema-rs itself stops working at a tenth of this. */
export const PEERS_MAX = 256;

/** Addresses that others have reported and that have not answered yet. */
export const CANDIDATES_MAX = 256;

/** The most members in one gossip message. Further ones are ignored. */
export const GOSSIP_MEMBERS_MAX = 4_096;

/** The most actors in one gossip message, and the most that are tracked for all peers together. */
export const ACTORS_MAX = 100_000;

/** The longest name, in characters, as in the remote layer. */
export const NAME_MAX = 255;

/** Concurrent exchanges with peers that answered last time. */
export const STEADY_EXCHANGES_MAX = 16;

/** Concurrent exchanges with all other addresses. A separate limit, so that hung peers do not delay healthy ones. */
export const DOUBTFUL_EXCHANGES_MAX = 8;

/** The maximum backoff for an unresponsive address. */
export const RETRY_MAX_MS = 10_000;

/** The most ms that an exchange may take, connecting included. */
export const EXCHANGE_MAX_MS = 5_000;

/** How long a Down peer is remembered. Longer would not help, because other peers keep reporting it. */
export const FORGET_MS = 3_600_000;

/** Ms after which an address is forgotten that has never answered and is not reported any more. */
export const CANDIDATE_MS = 60_000;

/** Identical events are reported only once within this period. */
export const REPEAT_MS = 60_000;
