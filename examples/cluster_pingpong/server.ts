/**
 * A node with an actor that other nodes find by name.
 *
 * Run it, and then `client.ts` in another terminal:
 *
 *     deno run --allow-net examples/cluster_pingpong/server.ts
 *
 * It listens on port 9002, unless you pass another as an argument (0 means any free port). It prints:
 *
 *     node-2 is listening on 127.0.0.1:9002
 *     In another terminal: deno run --allow-net examples/cluster_pingpong/client.ts 9002
 *
 * Then it prints which nodes join and leave, until you press Ctrl-C.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { BindError } from "@cinema/cinema/remote";
import { PingPong, PingPongProtocol } from "./ping_pong.ts";
import { listenForStop } from "../support/stopping.ts";
import { oneLine } from "../support/one_line.ts";
import { readPort } from "../support/read_port.ts";

const port = readPort(Deno.args, "cluster_pingpong/server.ts", 9_002);
const stopSignal = listenForStop();
await using system = new ActorSystem();
await using node = new ClusterNode("node-2", `127.0.0.1:${port}`);
node.register("pingpong", system.spawn(() => new PingPong()), PingPongProtocol); // other nodes learn of it by gossip
report();
try {
  await node.join([]); // the first node has no seeds
  console.log(`node-2 is listening on ${node.addr}`);
  console.log(
    `In another terminal: deno run --allow-net examples/cluster_pingpong/client.ts ${node.addr.split(":").at(-1)}`,
  );
  await stopSignal;
} catch (error) {
  if (!(error instanceof BindError)) throw error;
  console.error(error.message);
  Deno.exitCode = 1;
}

async function report(): Promise<void> {
  for await (const event of node.events) {
    if ("member" in event) console.log(oneLine(`${event.member.id}: ${event.kind}`));
  }
}
