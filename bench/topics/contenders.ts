/**
 * Publish and subscribe in each contender, with default options. Each reader gets a parsed item.
 *
 * @module
 */

import { createRequire } from "node:module";
import { Server } from "node:net";
import type { Bus, Contender, Item, Setup } from "./orders.ts";

const HOST = "127.0.0.1";

/** Only the temporary project has the other contenders' packages, so their types are not checked. */
const require = createRequire(import.meta.url);

async function cinema({ role, ports, keys, onItem }: Setup): Promise<Bus> {
  const { ActorSystem } = await import("@cinema/cinema");
  const { ClusterNode } = await import("@cinema/cinema/cluster");
  const { Entities, topic } = await import("@cinema/cinema/keyed");
  const Items = topic<Item>("items");
  // The failure detector of this preset tolerates a busy machine.
  const node = new ClusterNode(role, `${HOST}:${ports[role]}`, { preset: "wan" });
  await node.join(role === "subscriber" ? [] : [`${HOST}:${ports.subscriber}`]);
  const entities = await Entities.open(new ActorSystem(), { node });
  keys.forEach(async (key) => {
    for await (const item of entities.subscribe(Items, key)) if (item.kind === "value") onItem(item.value);
  });
  return { publish: (key, item) => entities.publish(Items, key, item) };
}

async function redis({ role, ports, keys, onItem }: Setup): Promise<Bus> {
  const client = await require("redis").createClient({ url: `redis://${HOST}:${ports.subscriber}` }).connect();
  for (const key of keys) await client.subscribe(key, (text: string) => onItem(JSON.parse(text)));
  return {
    publish: (key, item) => client.publish(key, JSON.stringify(item)),
    async serverCpuNs(): Promise<number> {
      const info: string = role === "publisher" ? await client.info("cpu") : "";
      return info.matchAll(/used_cpu_(?:sys|user):([\d.]+)/g).reduce((sum, match) => sum + 1e9 * Number(match[1]), 0);
    },
  };
}

async function moleculer({ role, ports, keys, onItem }: Setup): Promise<Bus> {
  const { ServiceBroker, Transporters } = require("moleculer");
  // Moleculer would listen on all interfaces, and dial the machine's outer address.
  const { listen } = Server.prototype;
  Server.prototype.listen = function (this: Server, _port: unknown, listening: unknown): Server {
    return Reflect.apply(listen, this, [ports[role], HOST, listening]);
  };
  Transporters.TCP.prototype.getNodeAddress = () => HOST;
  const urls = Object.entries(ports).map(([name, port]) => `${HOST}:${port}/${name}`);
  const transporter = { type: "TCP", options: { udpDiscovery: false, urls } };
  const broker = new ServiceBroker({ nodeID: role, logger: false, transporter });
  for (const [at, key] of keys.entries()) {
    // Moleculer passes a context only to an event handler whose one parameter is named `ctx`.
    broker.createService({ name: `reader${at}`, events: { [key]: (ctx: { params: Item }) => onItem(ctx.params) } });
  }
  await broker.start();
  return { publish: (key, item) => broker.broadcast(key, item) };
}

export const CONTENDERS: Readonly<Record<Contender, (setup: Setup) => Promise<Bus>>> = { cinema, redis, moleculer };
