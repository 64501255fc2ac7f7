/**
 * Puts the client together. Its parts are closures, because classes would cost each page 200 bytes more.
 * @module
 */

import { callerOf } from "./calls.ts";
import { copyOf } from "./json.ts";
import { linkOf } from "./link.ts";
import type { Openings } from "./openings.ts";
import { type ClientSocket, type Platform, webPlatform } from "./platform.ts";
import { presencesOf } from "./presence.ts";
import { everyItem, latestValue, subscribe } from "./streams.ts";
import type { Client, ClientRef, ConnectOptions, Listing } from "./types.ts";
import type { ServerFrame } from "./wire.ts";

/**
 * Makes a client for a gateway. It connects when it is first used, and then again whenever its socket is lost: calls
 * are repeated safely, and streams go on where they were. It gives up only when two tokens in a row are refused, or
 * the gateway's `authenticate` gives an invalid user; the next call or subscription then starts anew.
 *
 * @typeParam G The type of the gateway: `typeof api`, imported with `import type`.
 * @param url Where the gateway is served. On a page it may be relative. A function is called for each socket.
 * @param token What the gateway's `authenticate` gets. A function is called for each socket, and one that only looks
 * the token up, without a promise, also for each call and subscription. These fail rather than go on for another user.
 *
 * @example
 * ```ts
 * import { connect } from "@cinema/cinema/client";
 * import type { Gateway } from "@cinema/cinema/web";
 *
 * type Api = Gateway<unknown>; // in a program, the `typeof` of your gateway
 * const client = connect<Api>("https://chat.example/api", () => "a fresh token");
 * // await client.at("room", "lobby").send({ type: "say", text: "Hello" });
 * client.close();
 * ```
 */
export function connect<G extends { readonly "~kinds"?: unknown }>(
  url: string | URL | (() => string | URL),
  token?: string | (() => string | null | undefined | Promise<string | null | undefined>),
  options: ConnectOptions = {},
): Client<NonNullable<G["~kinds"]>> {
  return connectOn(webPlatform, { url, token, ...options });
}

/** Like {@linkcode connect}, on any platform. */
export function connectOn<A>(
  platform: Platform,
  { url, token, onStatus, onRetry, transport }: ConnectOptions & {
    readonly url: Parameters<typeof connect>[0];
    readonly token?: Parameters<typeof connect>[1];
  },
): Client<A> {
  const link = linkOf(
    transport ? { ...platform, open: (url) => transport(url, platform as never) as ClientSocket } : platform,
    {
      url: typeof url === "function" ? url : () => url,
      token: typeof token === "function" ? token : () => token,
      onStatus,
      onRetry,
    },
  );
  const openings: Openings = new Set();
  const call = callerOf(link, openings);
  const presences = presencesOf(link, call);

  function at(kind: string, key: string): ClientRef<Listing> {
    if (typeof key !== "string") throw new TypeError(`A key must be a string, but is ${key}`);
    const target = { kind, key };
    return {
      send: (value, options) => call({ ...target, op: "send", value }, options),
      ask: (value, options) => call({ ...target, op: "ask", value }, options),
      start: (value, options) => call({ ...target, op: "start", value }, options) as Promise<boolean>,
      cancel: (options) => call({ ...target, op: "cancel" }, options) as Promise<boolean>,
      output: ({ after } = {}) => everyItem({ link, openings }, { ...target, op: "output", after }),
      follow({ after, last, onPresence } = {}) {
        return everyItem(
          { link, openings },
          { ...target, op: "follow", after, last },
          onPresence && ((ending) => presences.join(target, ending, onPresence)),
        );
      },
      live(question) {
        const value = copyOf(question);
        return latestValue((ending, put) => {
          const begin = () => ({ ...target, op: "live", value } as const);
          let latest: string | undefined;
          // Each try begins with the present reply, which may be the one that the reader has.
          const receive = ({ reply }: ServerFrame, text: string) => {
            if (text !== latest) put(reply);
            latest = text;
          };
          return subscribe(link, ending, { begin, receive }).cancel;
        });
      },
      presence() {
        return latestValue((ending, put) => presences.join(target, ending, (values, total) => put({ values, total })));
      },
      setPresence: (value) => presences.set(target, value),
    };
  }

  return { at, close: link.close } as Client<unknown> as Client<A>;
}
