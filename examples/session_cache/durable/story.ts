/**
 * Four processes keep sessions in PostgreSQL. No session is lost in a deployment, or when two processes die at once.
 *
 * It prints:
 *
 *     Every node finds every session
 *       node-1> put ada tea: kept
 *       node-2> put bob rum: kept
 *       node-3> put pam jam: kept
 *       node-4> get ada: tea
 *       node-1> get bob: rum
 *       node-2> end pam: ended
 *       node-3> get pam: no session
 *     Sessions end after a while, unless they are touched
 *       node-1> put gus ham 500: kept
 *       node-1> put ann ice 500: kept
 *       node-2> touch ann: touched
 *       node-3> get gus: no session
 *       node-3> get ann: ice
 *     A deployment: node-5 comes, node-1 leaves
 *       node-5> get ada: tea
 *       node-2> get bob: rum
 *     Two of four nodes die at once
 *       node-2> get ada: tea
 *       node-2> get bob: rum
 *       node-5> get ann: ice
 *
 * @module
 */

import { delay } from "@std/async";
import { NodeProcess } from "../node_process.ts";

/** Starts the nodes, and plays the story. */
export async function playOnDatabase(database: string, secret: string): Promise<void> {
  const one = await NodeProcess.start("node-1", { database, secret });
  const start = (id: string) => NodeProcess.start(id, { database, secret, seed: one.addr });
  const [two, three, four] = await Promise.all([start("node-2"), start("node-3"), start("node-4")]);

  console.log("Every node finds every session");
  await one.command("put ada tea");
  await two.command("put bob rum");
  await three.command("put pam jam");
  await four.command("get ada");
  await one.command("get bob");
  await two.command("end pam");
  await three.command("get pam");

  console.log("Sessions end after a while, unless they are touched");
  await one.command("put gus ham 500");
  await one.command("put ann ice 500");
  await two.command("touch ann");
  await delay(1_000);
  await three.command("get gus");
  await three.command("get ann");

  console.log("A deployment: node-5 comes, node-1 leaves");
  const five = await start("node-5");
  await one.leave();
  await five.command("get ada");
  await two.command("get bob");

  console.log("Two of four nodes die at once");
  await Promise.all([three.kill(), four.kill()]);
  await two.command("get ada");
  await two.command("get bob");
  await five.command("get ann");
  await Promise.all([two.leave(), five.leave()]);
}
