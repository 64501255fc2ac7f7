/**
 * What `main.ts` and the processes of `side.ts` say to each other, and what a contender provides.
 *
 * @module
 */

/** Moleculer's sharded service, one Cinema actor with a name, or Cinema's actors by key. */
export type Contender = "moleculer" | "named" | "keys";

/** Both processes host the counters. The caller sends only to those of the owner. */
export type Role = "caller" | "owner";

/** The messages of one round, which `loops` concurrent loops send and await. */
export interface Load {
  readonly verb: "ask" | "tell";
  readonly loops: number;
  readonly count: number;
}

export type Order =
  | { readonly kind: "find keys" }
  | { readonly kind: "send"; readonly load: Load }
  /** Waits until this process has handled so many messages in all. */
  | { readonly kind: "wait"; readonly handled: number };

/** The answer to each order. */
export interface Usage {
  readonly cpuNs: number;
  readonly handled: number;
}

/** The settings of one process. */
export interface Setup {
  readonly role: Role;
  readonly ports: Readonly<Record<Role, number>>;
  /** Called for each message that a counter handles. */
  readonly count: () => void;
}

/** The counters of a contender. */
export interface Counters {
  ask(key: string): Promise<unknown>;
  tell(key: string): Promise<unknown>;
  /** The process that has a key. */
  where(key: string): Promise<Role>;
}
