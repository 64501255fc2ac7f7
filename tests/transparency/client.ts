/**
 * A process that runs the programs against `server.ts`, first as a client and then as a node. It takes that address.
 * @module
 */

import process from "node:process";
import { ActorSystem, setLogger } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { RemoteClient } from "@cinema/cinema/remote";
import { assertLaw } from "./law.ts";
import { remoteStages, serve } from "./stage.ts";

setLogger(() => {});
const address = process.argv[2]!;
await using system = new ActorSystem();
await using client = await RemoteClient.connect(address);
await using node = new ClusterNode("here", "127.0.0.1:0");
serve(system, node, []);
await node.join([address]);
const stages = [...remoteStages("client", system, client), ...remoteStages("node", system, new ClusterClient(node))];
// The test that has started this process ends it if it hangs.
await assertLaw(stages, (running) => running);
console.log("The law holds");
