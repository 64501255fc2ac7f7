/**
 * One node of the crawler. Its arguments are its id, and the addresses of the cluster's seeds.
 *
 * @module
 */

import process from "node:process";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/keyed";
import { hostCrawler, STOP_TIMEOUT_MS } from "./crawler.ts";
import { fetchPage } from "./page.ts";

const [id, ...seeds] = process.argv.slice(2);
if (id === undefined || seeds.length === 0) {
  console.error("Usage: worker.ts ID SEED..., such as: worker.ts one 127.0.0.1:7001");
  process.exit(2);
}
const stopSignal = new Promise((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve));

const system = new ActorSystem();
const node = new ClusterNode(id, "127.0.0.1:0");
const hasJoined = await Promise.race([node.join(seeds).then(() => true), stopSignal.then(() => false)]);
if (hasJoined) {
  hostCrawler(await Entities.open(system, { node }), fetchPage);
  console.log(`${id} is ready`);
  await stopSignal;
}
await system.shutdown({ timeout: STOP_TIMEOUT_MS }); // finishes the open requests, and hands the states over
await node.leave();
process.exit();
