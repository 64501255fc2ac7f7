/**
 * An HTTP server that passes each upload to an actor in another process, gets its progress through an address, and
 * streams the compressed file back. Neither process holds the whole file. Start `worker.ts`, and then:
 *
 *     deno run --allow-net examples/upload/web.ts
 *
 * Its argument is the worker's port, 9003 by default. It serves on a free port, and prints a command to try. The
 * response starts during the upload, so the HTTP client must read while it sends, as curl does.
 *
 * @module
 */

import { ActorSystem, ask, MessageError } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { exitOnJoinFailure } from "../support/join_failure.ts";
import { readPort } from "../support/read_port.ts";
import { CompressorProtocol, Progress } from "./compressor.ts";

const workerPort = readPort(Deno.args, "upload/web.ts", 9_003);
await using system = new ActorSystem();
// This is a node, because a RemoteClient cannot be called back.
await using node = new ClusterNode(`web-${Deno.pid}`, "127.0.0.1:0");
node.expose(Progress, ["advanced", "finished"]);
await node.join([`127.0.0.1:${workerPort}`]).catch(exitOnJoinFailure);
const compressor = new ClusterClient(node).remoteAddr("compressor", CompressorProtocol);

async function respond(request: Request): Promise<Response> {
  if (request.body === null) return new Response("Send a file as the body\n", { status: 400 });
  const { pathname } = new URL(request.url);
  // The timeout ends the actor of an upload that never finishes.
  const progress = system.spawn(() => new Progress(pathname), { idleTimeout: 600_000 });
  try {
    const compressed = await ask(compressor).compress({ file: request.body, progress });
    return new Response(compressed, { headers: { "content-type": "application/gzip" } });
  } catch (error) {
    await system.stop(progress);
    if (!(error instanceof MessageError)) throw error;
    console.error(`${pathname}: answered 503: ${error.message}`);
    return new Response("The worker is unavailable\n", { status: 503 });
  }
}

const stopSignal = listenForStop();
const server = Deno.serve({
  hostname: "127.0.0.1",
  port: 0,
  onListen: ({ port }) => console.log(`Try: curl -sT README.md http://127.0.0.1:${port}/ | gunzip`),
}, respond);

await stopSignal;
await closeServer(server, 60_000); // a large upload takes a while
await system.shutdown();
await node.leave();
Deno.exit();
