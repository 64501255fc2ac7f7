/**
 * The process that compresses the uploads of `web.ts`. Start it first:
 *
 *     deno run --allow-net examples/upload/worker.ts
 *
 * It listens on port 9003, unless you pass another as an argument (0 means any free port).
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { listenForStop } from "../support/stopping.ts";
import { exitOnJoinFailure } from "../support/join_failure.ts";
import { readPort } from "../support/read_port.ts";
import { Compressor, CompressorProtocol } from "./compressor.ts";

const stopSignal = listenForStop();
await using system = new ActorSystem();
await using node = new ClusterNode("worker", `127.0.0.1:${readPort(Deno.args, "upload/worker.ts", 9_003)}`);
node.register("compressor", system.spawn(() => new Compressor()), CompressorProtocol);
await node.join([]).catch(exitOnJoinFailure);

console.log(`In another terminal: deno run --allow-net examples/upload/web.ts ${node.addr.split(":").at(-1)}`);
await stopSignal;
