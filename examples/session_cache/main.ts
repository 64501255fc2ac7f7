/**
 * A session cache on several nodes: each session is on one of them, and all find it by its key. A session ends when it
 * expires or its node needs room. Nodes hand sessions over when they join and leave.
 *
 * Run it:
 *
 *     deno run --allow-net examples/session_cache/main.ts
 *
 * It prints:
 *
 *     node-2 joins, and both serve all keys
 *       node-1> put ada tea: kept by node-1
 *       node-1> put fay figs: kept by node-2
 *       node-2> put bob rum: kept by node-1
 *       node-2> put pam jam: kept by node-2
 *       node-2> get ada: tea from node-1
 *       node-1> get fay: figs from node-2
 *       node-1> delete pam: deleted
 *       node-2> get pam: no session
 *     Sessions end after a while, unless they are touched
 *       node-1> put gus ham 1000: kept by node-1
 *       node-1> put ann ice 1000: kept by node-2
 *       node-1> touch ann: touched
 *       node-2> get gus: no session
 *       node-2> get ann: ice from node-2
 *     A full node lets the one go that was used longest ago
 *       node-1> put sid ale: kept by node-2
 *       node-1> put ray gin: kept by node-2, without fay
 *       node-1> get fay: no session
 *     node-2 leaves
 *       node-2: left, and 3 sessions were taken over
 *       node-1> get sid: ale from node-1
 *       node-1> get ray: gin from node-1
 *     node-3 joins, and takes over its keys with their sessions
 *       node-1> get sid: ale from node-3
 *       node-3> get ada: tea from node-3
 *       node-3> get bob: rum from node-1
 *
 * If you add `--allow-run`, each node is a process (`node.ts`). At the end one is killed, and its sessions are lost.
 * For values that survive that, see `../distributed_kv/`.
 *
 * @module
 */

import { play } from "./story.ts";

await play(crypto.getRandomValues(new Uint8Array(32)).toHex());
