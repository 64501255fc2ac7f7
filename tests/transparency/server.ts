/**
 * A process that hosts the actors of the programs for `client.ts`, on any runtime. It prints its address.
 * @module
 */

import { ActorSystem, setLogger } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { serve } from "./stage.ts";

// Some programs let actors fail.
setLogger(() => {});
const node = new ClusterNode("there", "127.0.0.1:0");
serve(new ActorSystem(), node, ["there", "elsewhere"]);
await node.join([]);
console.log(node.addr);
