/**
 * What the files in `contenders/` export, and what they are given.
 *
 * @module
 */

import type { Kind } from "./values.ts";

export const hostname = "127.0.0.1";

/** The settings of one process. */
export interface Setup {
  /** The name of a file in `contenders/`. */
  readonly contender: string;
  readonly role: "client" | "server";
  /** The port that a client connects to. */
  readonly port: number;
  /** Set if the connection is to be encrypted. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
}

/** Sends a value, and resolves with its echo. */
export type Call = (kind: Kind, value: unknown) => Promise<unknown>;

/** One way to make calls. Without `serve`, the other side is a thread that `connect` starts. */
export interface Contender {
  /** Starts the server, and returns its port. */
  serve?(setup: Setup): Promise<number> | number;
  connect(setup: Setup): Promise<Call> | Call;
}
