/**
 * The table of guarantees: for each one in `examples/guide/concepts/guarantees.md`, the laws that check it on random
 * histories, or why none can. `table_test.ts` compares this table with that page and with the checkers.
 *
 * @module
 */

/** One list item, table row or paragraph of the page, and what stands behind it. */
export interface Row {
  /** Words that only this guarantee has. A link counts as its text. */
  readonly says: string;
  /** Laws of the checkers in this folder, as `"checker: law"`. */
  readonly laws?: readonly string[];
  /** Laws of other random tests: by file, the words with which that file states the law. */
  readonly elsewhere?: Readonly<Record<string, string>>;
  /** Why no random history can check the guarantee, or a part of it. */
  readonly reason?: string;
  /** The files with fixed cases for what `reason` leaves out. */
  readonly tests?: readonly string[];
}

const SUMMARY: Row[] = [];

const ACTORS: Row[] = [
  {
    says: "handles one message at a time",
    laws: ["local: one turn at a time", "local: no turn after the end"],
  },
  {
    says: "through one address are handled in order",
    laws: ["local: order", "messages: order"],
  },
  {
    says: "An accepted message is handled",
    laws: [
      "local: an accepted message is handled",
      "local: a lost tell is reported",
      "local: every send settles",
      "local: timeouts hold",
      "messages: every send settles",
      "messages: timeouts hold",
      "messages: no timeout is early",
      "messages: a reply is the ask's own",
    ],
  },
  {
    says: "A slow actor slows down its own senders",
    laws: ["messages: a slow actor slows only its senders"],
    reason: "The histories stay far below the limits of a connection and a server, which take megabytes to reach.",
    tests: ["tests/remote/backpressure_test.ts", "tests/src/durable/host/slow_actors_test.ts"],
  },
  {
    says: "A restart keeps the address and the mailbox",
    laws: ["local: an accepted message is handled", "local: at most once", "local: timers end with their instance"],
  },
  {
    says: "No handler can delay a stop",
    laws: [
      "local: a stop ends in time",
      "local: a shutdown ends in time",
      "local: stopped runs once",
      "local: children end first",
      "messages: a shutdown ends",
    ],
  },
  {
    says: "A watcher is notified once",
    laws: [
      "local: one notice",
      "local: a notice follows the messages",
      "ends: one notice",
      "ends: a notice is true",
      "ends: a notice follows the tells",
    ],
  },
  {
    says: "never returns an actor that has ended",
    laws: [
      "local: lookup",
      "local: a shutdown leaves nothing",
      "local: a cut stream fails",
      "messages: a shutdown leaves nothing",
    ],
  },
];

const BETWEEN_PROCESSES: Row[] = [
  {
    says: "timeout travels with it",
    laws: ["messages: a server drops an expired ask"],
  },
  {
    says: "never handles an ask that has failed",
    laws: ["local: not-delivered is true", "messages: not-delivered is true", "resends: not-delivered is true"],
  },
  {
    says: "is resent after a lost connection",
    laws: ["resends: a resent call is recognized", "resends: a repeated key is handled"],
  },
  {
    says: "means that a tell is on its way",
    laws: ["messages: a lost tell is reported", "messages: a dead letter is true"],
  },
  {
    says: "A sent stream arrives whole and in order",
    laws: [
      "ends: whole or failed",
      "ends: chunks in order",
      "ends: a stream fails only for a reason",
      "ends: a reader gets an end",
      "ends: a source is released",
    ],
  },
  {
    says: "gets its messages on one node at a time",
    laws: ["messages: one node at a time"],
  },
  {
    says: "each key has at most one actor",
    laws: ["messages: every path recovers"],
    elsewhere: { "tests/sim/one_actor_per_key.ts": "each key has one actor, and every node reaches that one" },
  },
  {
    says: "is created only when the previous one has ended",
    elsewhere: { "tests/sim/exclusive/lives.ts": "No key has two actors, unless the node of either has been away" },
  },
  {
    says: "agree on the members and names",
    laws: ["members: members agree", "members: names agree", "members: gossip stays small"],
  },
  {
    says: "A member that dies is declared down",
    laws: [
      "members: the dead are declared down",
      "members: a healthy node is not down",
      "members: a leaver has not failed",
    ],
  },
  {
    says: "stays a member",
    laws: ["members: a healthy node is not down"],
  },
  {
    says: "Ordinary messages are never retried for you",
    laws: [
      "local: handled is true",
      "messages: at most once",
      "messages: handled is true",
      "messages: an error has an outcome",
      "resends: at most once",
    ],
  },
];

const DURABLE_ACTORS: Row[] = [];

const WORKFLOWS: Row[] = [];

const PAGES: Row[] = [];

export const TABLE: readonly Row[] = [
  ...SUMMARY,
  ...ACTORS,
  ...BETWEEN_PROCESSES,
  ...DURABLE_ACTORS,
  ...WORKFLOWS,
  ...PAGES,
];

/** Words of each paragraph of the page that promises nothing. */
export const OTHER_PARAGRAPHS: readonly string[] = [
  "To retry safely",
  "These assume that no code blocks the event loop",
  "says where these are tested",
  "Next:",
];
