/**
 * Keeps the end of an actor behind its last tells, which travel on other connections than the notice. The node that
 * got the notice asks the owner to flush. No timer is needed, and a full mailbox delays only its own actor's notices.
 * @module
 */

import type { AnyMessage } from "../../mod.ts";
import { ClientAddr, type ClientContext } from "../client/remote_addr.ts";
import { codecsOfMethods } from "../protocol.ts";
import type { Service } from "../server/service.ts";

/** The name of the service. */
export const FLUSH_SERVICE = "\u2063flush";

const CODECS = codecsOfMethods(["flush", "ping"]);

/** The open flushes of each client, by the name that they wait for. Later callers share the next one. */
const flushes: WeakMap<ClientContext, Map<string, { reply: Promise<string[]>; next?: Promise<string[]> }>> =
  new WeakMap();

/**
 * Waits until the tells that the peer has sent so far have arrived, or a connection has failed. Tells that a full
 * mailbox holds back count only if they are for the watcher.
 */
export async function awaitLastTells(client: ClientContext, isWatcher: (name: string) => boolean): Promise<void> {
  for (const name of (await flush(client, "")).filter(isWatcher)) await flush(client, name);
}

/** Answers the flushes and pings of other nodes. */
export function flushService(clientsOf: (node: string) => ClientContext[]): Service {
  return {
    codecs: CODECS,
    grantsFirst: true,
    receive: ({ type }, call) => {
      call.accepted();
      return type === "ping" ? [] : flushTells(clientsOf(call.node), call.key);
    },
  };
}

/** Waits until the tells so far have arrived. Returns the names with a full mailbox, but waits for that of `name`. */
export async function flushTells(clients: ClientContext[], name?: string): Promise<string[]> {
  let waiting = clients.flatMap(({ outbox }) => outbox.waitingTells());
  for (const tell of waiting) {
    const { target } = tell.outgoing;
    if (target.name === name) await target.outbox.when(() => tell.isDone);
  }
  // The answer to a ping follows all credit that is due. So a round that moves no tell leaves only full mailboxes.
  for (let before = Infinity; waiting.length < before; waiting = waiting.filter((tell) => !tell.isDone)) {
    before = waiting.length;
    await Promise.all(clients.filter(({ outbox }) => !outbox.isIdle).map((client) => ask(client, "ping", "")));
  }
  return [...new Set(waiting.map((tell) => tell.outgoing.target.name))];
}

function flush(client: ClientContext, name: string): Promise<string[]> {
  const open = flushes.get(client) ?? new Map();
  flushes.set(client, open);
  const known = open.get(name);
  if (known !== undefined) return known.next ??= known.reply.then(() => flush(client, name));
  const reply = ask(client, "flush", name).finally(() => open.delete(name));
  open.set(name, { reply });
  return reply;
}

function ask(client: ClientContext, type: string, key: string): Promise<string[]> {
  const target = client.outbox.target(FLUSH_SERVICE, FLUSH_SERVICE);
  const addr = new ClientAddr({ ...client, instrument: undefined }, target, CODECS, key);
  const reply = addr.send({ type } as AnyMessage, key === "" ? {} : { timeout: Infinity });
  return reply.then((names) => Array.isArray(names) ? names : [], () => []);
}
