/**
 * The client as users see it. Its types come from the gateway's definition, and none of that is imported.
 * @module
 */

import type { CallError } from "./errors.ts";

/** Whether a client has a socket. It is `"disconnected"` before its first use, after giving up, and once closed. */
export type ClientStatus = "connecting" | "connected" | "disconnected";

/** A way to reach a gateway: `httpTransport` or `fallbackTransport`. Its parameters and its result are internal. */
export type Transport = (url: string | URL, platform: never) => unknown;

/** Options of {@linkcode connect}. */
export interface ConnectOptions {
  /** `httpTransport` or `fallbackTransport`, for where a WebSocket cannot reach the gateway. */
  readonly transport?: Transport | undefined;
  /** Called whenever the status changes. */
  readonly onStatus?: ((status: ClientStatus) => void) | undefined;
  /** Called with the reason whenever a socket, a call or a subscription has failed, and the client will try again. */
  readonly onRetry?: ((error: CallError) => void) | undefined;
}

/** Options of a call. */
export interface CallOptions {
  /**
   * How many ms the call is tried, including the wait for earlier calls.
   *
   * @default {30_000}
   */
  readonly timeout?: number | undefined;
  /** Ends the wait with the signal's reason. The call may be handled all the same. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the call waits until the earlier calls to its key have ended. Without that it may overtake them.
   *
   * @default {true}
   */
  readonly ordered?: boolean | undefined;
}

/** What a gateway has listed for one kind, as types. */
export interface Listing {
  /** The methods of {@linkcode ClientRef} that can be called. */
  readonly methods: string;
  /** The fields and the reply of each type of message. */
  readonly send: { readonly [type: string]: readonly [fields: unknown, reply: unknown] };
  /** The same for the messages of a workflow that have a reply. */
  readonly ask: Listing["send"];
  /** The same for live questions. */
  readonly live: Listing["send"];
  /** What `follow` or `output` yields. */
  readonly item: unknown;
  /** What `start` or `setPresence` takes. */
  readonly input: unknown;
  /** What is shown of each present reader. */
  readonly presence: unknown;
}

/**
 * An actor or a workflow behind a gateway. Calls reject, and streams fail, with a {@linkcode CallError}. Cancel a
 * stream to end its subscription, for example by leaving its `for await` loop.
 *
 * @typeParam T What the gateway has listed.
 */
export interface ClientRef<T extends Listing> {
  /** Phantom for `ask`: never present at run time. */
  readonly "~send"?: T["send"];
  /** Sends a message, which is handled once, and promises the reply. A workflow only confirms that it is stored. */
  send<K extends keyof T["send"]>(
    msg: { readonly type: K } & T["send"][K][0],
    options?: CallOptions,
  ): Promise<T["send"][K][1]>;
  /**
   * The actor's events, each once and in order: all of them, the `last` few and all later ones, or those `after` a
   * cursor. With `onPresence`, the reader is also present, as with {@linkcode ClientRef.presence}. An error that it
   * throws ends the stream.
   *
   * It misses nothing that this client sends to the key after this call. For messages from others, await the stream's
   * `ready` first. That promise never rejects; it also resolves when the stream ends or fails.
   */
  follow(options?: {
    readonly after?: string | undefined;
    readonly last?: number | undefined;
    readonly onPresence?: ((values: T["presence"][], total: number) => void) | undefined;
  }): ReadableStream<T["item"]> & { readonly ready: Promise<void> };
  /** The reply to a question, now and whenever it changes. A slow reader gets only the latest. */
  live<K extends keyof T["live"]>(question: { readonly type: K } & T["live"][K][0]): ReadableStream<T["live"][K][1]>;
  /**
   * Who is present at the key, on all nodes. The reader is one of them. `total` also counts those for whom the list
   * has no room. A slow reader gets only the latest list.
   */
  presence(): ReadableStream<{ readonly values: T["presence"][]; readonly total: number }>;
  /** Changes what is shown of this client while it is present. Of values in quick succession, some are skipped. */
  setPresence(value: T["input"]): Promise<void>;
  /** Starts the workflow. Resolves with `false` if another call had started it. */
  start(input: T["input"], options?: CallOptions): Promise<boolean>;
  /** Sends the workflow a message, and waits for the reply of its code. */
  ask<K extends keyof T["ask"]>(
    msg: { readonly type: K } & T["ask"][K][0],
    options?: CallOptions,
  ): Promise<T["ask"][K][1]>;
  /** Cancels the workflow. Resolves with `false` if it has its result already, or has not begun. */
  cancel(options?: CallOptions): Promise<boolean>;
  /** What the workflow's steps write, from the start or `after` a cursor, and then its end. */
  output(options?: { readonly after?: string | undefined }): ReadableStream<T["item"]>;
}

/**
 * A connection to a gateway.
 *
 * @typeParam A What the gateway has listed, by the names of the kinds.
 */
export interface Client<A> {
  /** The actor or workflow with this key. It has only the methods that the gateway has listed. */
  at<K extends keyof A & string>(
    kind: K,
    key: string,
  ): A[K] extends { readonly "~types"?: infer T extends Listing }
    ? Pick<ClientRef<T>, (T["methods"] & keyof ClientRef<T>) | "~send">
    : never;
  /** Closes the socket for good. Open calls and unfinished outputs fail, and the other streams end. */
  close(): void;
}
