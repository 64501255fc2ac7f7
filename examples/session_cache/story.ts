/**
 * Nodes join and leave, and the sessions move between them. `main.ts` shows what it prints.
 * @module
 */

import { delay } from "@std/async";
import { command } from "./command.ts";
import { NodeProcess } from "./node_process.ts";
import { SessionCache } from "./cache.ts";

/** A node in this process, with the same methods as a {@linkcode NodeProcess}. */
class LocalNode {
  readonly cache: SessionCache;
  readonly #id: string;

  constructor(id: string, secret: string, sessionsMax: number) {
    this.#id = id;
    this.cache = new SessionCache(id, "127.0.0.1:0", { secret, sessionsMax });
  }

  async command(line: string): Promise<void> {
    console.log(`  ${this.#id}> ${line}: ${await command(this.cache, line)}`);
  }

  async leave(): Promise<void> {
    console.log(`  ${this.#id}: left, and ${await this.cache.leave()} sessions were taken over`);
  }
}

/** Starts the nodes, and plays the story. All but the first have room for three sessions. */
export async function play(secret: string): Promise<void> {
  const one = new LocalNode("node-1", secret, 100);
  await using cache = one.cache;
  await cache.join([]);

  async function start(id: string): Promise<NodeProcess | LocalNode> {
    const { state } = await Deno.permissions.query({ name: "run" });
    if (state === "granted") return await NodeProcess.start(id, { secret, seed: cache.addr });
    const node = new LocalNode(id, secret, 3);
    await node.cache.join([cache.addr]);
    return node;
  }

  console.log("node-2 joins, and both serve all keys");
  const two = await start("node-2");
  await cache.settled(2);
  await one.command("put ada tea");
  await one.command("put fay figs");
  await two.command("put bob rum");
  await two.command("put pam jam");
  await two.command("get ada");
  await one.command("get fay");
  await one.command("delete pam");
  await two.command("get pam");

  console.log("Sessions end after a while, unless they are touched");
  await one.command("put gus ham 1000");
  await one.command("put ann ice 1000");
  await one.command("touch ann");
  while (await cache.get("gus") !== null) await delay(50);
  await two.command("get gus");
  await two.command("get ann");

  console.log("A full node lets the one go that was used longest ago");
  await one.command("put sid ale");
  await one.command("put ray gin");
  await one.command("get fay");

  console.log("node-2 leaves");
  await two.leave();
  await cache.settled(1);
  await one.command("get sid");
  await one.command("get ray");

  console.log("node-3 joins, and takes over its keys with their sessions");
  const three = await start("node-3");
  await cache.settled(2);
  await one.command("get sid");
  await three.command("get ada");
  await three.command("get bob");

  if (three instanceof LocalNode) return await three.cache[Symbol.asyncDispose]();
  console.log("node-3 dies by kill -9, with a get on its way");
  await three.freeze();
  const asking = one.command("get sid");
  await delay(50); // long enough for the get to be sent
  await three.kill();
  await asking;
  await one.command("get sid");
  await one.command("put sid rye");
  await one.command("get bob");
}
