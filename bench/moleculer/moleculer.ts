/**
 * The counters in Moleculer: one service with a `Map`, the strategy `Shard`, and the TCP transporter.
 *
 * @module
 */

import { createRequire } from "node:module";
import { Server } from "node:net";
import type { Counters, Setup } from "./orders.ts";

const HOST = "127.0.0.1";

export async function open({ role, ports, count }: Setup): Promise<Counters> {
  // Only the temporary project has this package, so its types are not checked.
  const { ServiceBroker, Transporters } = createRequire(import.meta.url)("moleculer");
  // Moleculer would listen on all interfaces, and dial the machine's outer address.
  const { listen } = Server.prototype;
  Server.prototype.listen = function (this: Server, _port: unknown, listening: unknown): Server {
    return Reflect.apply(listen, this, [ports[role], HOST, listening]);
  };
  Transporters.TCP.prototype.getNodeAddress = () => HOST;

  const urls = Object.entries(ports).map(([name, port]) => `${HOST}:${port}/${name}`);
  const broker = new ServiceBroker({
    nodeID: role,
    logger: false,
    transporter: { type: "TCP", options: { udpDiscovery: false, urls } },
    registry: { strategy: "Shard", strategyOptions: { shardKey: "key" }, preferLocal: false },
  });
  const totals = new Map<string, number>();
  const add = ({ params: { key, n } }: { params: { key: string; n: number } }): number => {
    count();
    const total = (totals.get(key) ?? 0) + n;
    totals.set(key, total);
    return total;
  };
  // Moleculer passes a context only to an event handler whose one parameter is named `ctx`.
  const added = (ctx: Parameters<typeof add>[0]): number => add(ctx);
  broker.createService({ name: "counter", actions: { add, where: () => role }, events: { added } });
  await broker.start();
  return {
    ask: (key) => broker.call("counter.add", { key, n: 1 }),
    tell: (key) => broker.emit("added", { key, n: 1 }),
    where: (key) => broker.call("counter.where", { key }),
  };
}
