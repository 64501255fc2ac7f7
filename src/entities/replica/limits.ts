/**
 * The timing and the limits of replicas, each value with its reason.
 * @module
 */

/** The interval at which a starting replica reads the leases, until it has joined their holders. */
export const STARTING_LOOK_MS = 100;

/** The interval at which a running replica looks for replicas that it has not met. */
export const RUNNING_LOOK_MS = 5_000;

/** How long one attempt to join lasts: several round trips, and the check that the joining node is reachable. */
export const JOIN_MS = 2_000;

/**
 * How long a process must keep renewing its lease, without becoming a member, before a starting replica gives up. The
 * firewall rules of a new host can take some seconds to apply.
 */
export const GIVE_UP_MS = 8_000;

/** {@linkcode JOIN_MS} beside a busy replica. A longer attempt would log that the addresses may be wrong. */
export const BUSY_JOIN_MS = 5_000;

/** A replica is busy if its port accepts a connection, and the handshake then takes longer than this. */
export const PROMPT_HANDSHAKE_MS = 500;

/** How long a replica that accepts no connection must be silent before its lease is ended: two missed heartbeats. */
export const SILENT_MS = 2_500;

/** How long such a replica's host has to accept a connection, which it does even while the process is busy. */
export const PROBE_MS = 500;

/** How long the database has to accept the connection that shows which local address leads to it. */
export const ROUTE_MS = 3_000;

/** How long a replica that has gone stays a member. Its id never returns, and the leases heal longer partitions. */
export const FORGET_MS = 600_000;

/** How many looks in a row must find a running replica out of reach before that is logged. A partition heals in two. */
export const CUT_OFF_LOOKS = 3;

/**
 * How many bytes one end of a connection through the database may write ahead of the reader. That bounds the buffers,
 * the table and each statement. Both ends rely on the same value.
 */
export const WINDOW_BYTES = 524_288;

/** The timing of a node with a port. A handshake takes several turns of the event loop of a peer, which may be busy. */
export const PORT_TIMING = { joinDialMs: 20_000, timeouts: { handshakeTimeout: 20_000 } } as const;

/**
 * The timing of a node without a port. A packet takes several turns of both event loops, so the timing for a LAN would
 * take busy replicas for dead. Little is lost by waiting longer, since a takeover waits for the lease.
 */
export const PORTLESS_TIMING = {
  tuning: { probeIntervalMs: 2_000, probeTimeoutMs: 1_000 },
  timeouts: { connectTimeout: 15_000, handshakeTimeout: 15_000 },
} as const;

/** The pauses between looks for packets without notifications. The longest sets the cost of an idle replica. */
export const POLL_MS = { min: 2, max: 50 } as const;

/** A connection that sends twice within this time is busy, and its answers get the short pauses. Gossip is slower. */
export const BUSY_MS = 500;

/** The pause with notifications. Such a look only finds out whether they have stopped coming. */
export const NOTIFIED_POLL_MS = 1_000;

/** The pause after a statement of the tunnel has failed, so that a lasting error causes no busy loop. */
export const TUNNEL_RETRY_MS = 250;

/** How long a packet waits for its reader: twice the silence after which a node gives a connection up. */
export const PACKET_LIFE_MS = 30_000;

/**
 * How long a replica must be both without a lease and silent before its connections through the database are reset.
 * After an outage the others need a moment to renew their leases.
 */
export const GONE_MS = 5_000;

/** How long a replica that closes waits for its last packets to be stored. They tell the others that it has left. */
export const LAST_PACKETS_MS = 1_000;
