/**
 * The node that has the actors. It prints a line once it is ready, and ends with its standard input.
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { Service, Services } from "./service.ts";
import { type NodeSetup, startNode } from "./start_node.ts";

const setup: NodeSetup = JSON.parse(Deno.args[0]!);
const system = new ActorSystem();
const node = await startNode("worker", setup);
const spawn = () => system.spawn(() => new Service(system, node));

node.expose(Service, Services);
for (const name of ["echo", "log", "sink", "cpu", "admin", "victim"]) node.register(name, spawn(), Services);
for (let i = 0; i < 4; i++) node.register("group", spawn(), Services, { group: true });
const users = spawn();
for (let i = 0; i < setup.conditions.names; i++) node.register(`user-${i}`, users, Services);
await node.join([]);
console.log("ready");
await Deno.stdin.read(new Uint8Array(1));
Deno.exit();
