/**
 * A node with an actor that other nodes find by name. It shows each part: a router, a server, gossip and the
 * registration. `node.register()` and `node.join()` do all of this for you, as in `tracing/`.
 *
 * Run it, and then `client.ts` in another terminal:
 *
 *     deno run --allow-net examples/cluster_pingpong/server.ts
 *
 * It listens on port 9002, unless you pass another as an argument (0 means any free port). It prints:
 *
 *     node-2 is listening on 127.0.0.1:9002
 *
 * Then it prints which nodes join and leave, until you press Ctrl-C.
 *
 * @module
 */

import process from "node:process";
import { Actor, ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { BindError, LocalNode, MessageRouter } from "@cinema/cinema/remote";
import { type Ping, PingPongProtocol, type Pong } from "./messages.ts";
import { interrupted } from "../interrupted.ts";
import { oneLine } from "../one_line.ts";
import { readPort } from "../read_port.ts";

class PingPong extends Actor<Ping> {
  ping({ msg }: Ping): Pong {
    return { reply: `pong: ${msg}` };
  }
}

const port = readPort(process.argv.slice(2), "cluster_pingpong/server.ts", 9_002);
await using system = new ActorSystem();
const actor = system.spawn(() => new PingPong());

// The actors that other nodes may call, by name.
const local = new LocalNode("node-2");
const router = new MessageRouter().route(PingPongProtocol, local.handler(actor, { name: "pingpong" }));

await using node = new ClusterNode("node-2", `127.0.0.1:${port}`);
report();
try {
  await node.startServer(port, router); // one port for gossip and for messages to actors
  node.startPeriodicGossip({ interval: 100, suspectTimeout: 10_000 }); // ms
  node.registerActor("pingpong", "PingPong"); // other nodes learn of it by gossip
  console.log(`node-2 is listening on ${node.addr}`);
  await interrupted();
} catch (error) {
  if (!(error instanceof BindError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

async function report(): Promise<void> {
  for await (const event of node.events) {
    if ("member" in event) console.log(oneLine(`${event.member.id}: ${event.kind}`));
  }
}
