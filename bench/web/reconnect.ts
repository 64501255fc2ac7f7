/**
 * How long pages take to return after a deployment, when their logins queue for a database. The pages are real clients
 * on WebSockets, and the gateway has a process of its own.
 *
 *     deno task bench reconnect
 *
 * @module
 */

import { delay } from "@std/async";
import { connect, type Listing } from "@cinema/cinema/client";
import type { Exposed, Gateway, GatewayUser } from "@cinema/cinema/web";
import { Side } from "./side.ts";

type Api = Gateway<{ room: Exposed<GatewayUser, Listing> }>;

const PAGES = 2_000;
const LOGINS_PER_SECOND = 100;
const PATIENCE_MS = 60_000;

/** The pages that have connected to the current gateway, and are still connected. */
const connected = new Set<number>();

async function untilConnected(count: number): Promise<void> {
  const endsAt = performance.now() + PATIENCE_MS;
  while (connected.size < count && performance.now() < endsAt) await delay(10);
}

await using side = await Side.start("gateway");
using clients = new DisposableStack();
for (let page = 1; page <= PAGES; page++) {
  const client = connect<Api>(`http://127.0.0.1:${side.port}`, `user${page}`, {
    onStatus: (status) => status === "connected" ? connected.add(page) : connected.delete(page),
  });
  clients.defer(() => client.close());
  client.at("room", "lobby").follow();
  if (page % 100 === 0) await untilConnected(page);
}

connected.clear();
const startedAt = performance.now();
await side.deploy(LOGINS_PER_SECOND);
await untilConnected(PAGES);
const seconds = (performance.now() - startedAt) / 1_000;
const leastSeconds = PAGES / LOGINS_PER_SECOND;
const ratio = (seconds / leastSeconds).toFixed(2);
console.log("| pages back | after | least possible | ratio |\n|-|-|-|-|");
console.log(`| ${connected.size} of ${PAGES} | ${seconds.toFixed(1)} s | ${leastSeconds} s | ${ratio} |`);
