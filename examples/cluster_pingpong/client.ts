/**
 * A node that calls an actor by name, without knowing where it is. The actor runs in `server.ts`, in another process.
 *
 * Run it while the server is running:
 *
 *     deno run --allow-net examples/cluster_pingpong/client.ts
 *
 * It prints:
 *
 *     pingpong is on node-2
 *     pong: hello
 *     pong: 1, pong: 2, pong: 3
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { PingPongProtocol } from "./ping_pong.ts";
import { exitOnJoinFailure } from "../support/join_failure.ts";
import { oneLine } from "../support/one_line.ts";
import { readPort } from "../support/read_port.ts";

const port = readPort(Deno.args, "cluster_pingpong/client.ts", 9_002);
await using node = new ClusterNode("node-1", "127.0.0.1:0"); // any free port
try {
  // Without a signal it would keep retrying, because the seed may start later.
  await node.join([`127.0.0.1:${port}`], { signal: AbortSignal.timeout(5_000) }).catch(exitOnJoinFailure);

  const { node: where } = await node.waitForActor("pingpong");
  console.log(`pingpong is on ${where}`);

  const client = new ClusterClient(node);
  const pingpong = client.remoteAddr("pingpong", PingPongProtocol); // only a name, no network address

  const reply = await ask(pingpong).ping({ text: "hello" });
  console.log(oneLine(reply)); // it comes from another process

  // Concurrent asks share one connection, and each gets its own reply.
  const replies = await Promise.all(["1", "2", "3"].map((text) => ask(pingpong).ping({ text })));
  console.log(oneLine(replies.join(", ")));
} catch (error) {
  if (!(error instanceof DOMException && error.name === "TimeoutError")) throw error;
  console.error(`Nobody answers at 127.0.0.1:${port}. Start deno run --allow-net examples/cluster_pingpong/server.ts`);
  Deno.exitCode = 1;
}
