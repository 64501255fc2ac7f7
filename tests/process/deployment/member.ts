/**
 * The life of a process in a `ProcessCluster`, as the manual teaches it. It uses only what Deno and Node.js share, and
 * what the latest release has.
 * @module
 */

import process from "node:process";
import { createInterface } from "node:readline";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/durable";

/** The argument of a member's program, as JSON. With the `url` of PostgreSQL, the member is a replica. */
export interface MemberSetup {
  readonly name: string;
  readonly url: string | undefined;
  readonly seeds: string[];
}

/** Hosts a program's kinds, and returns the function that handles each line of standard input. */
export type MemberProgram = (entities: Entities, name: string) => (line: string) => unknown;

/** Joins the cluster, runs `program` until SIGTERM, shuts down, and exits. */
export async function serve(program: MemberProgram): Promise<never> {
  const stopSignal = new Promise((resolve) => process.on("SIGTERM", resolve));
  const { name, url, seeds }: MemberSetup = JSON.parse(process.argv[2]!);
  const node = url === undefined ? new ClusterNode(name, "127.0.0.1:0") : undefined;
  await node?.join(seeds);
  const entities = node === undefined
    ? await Entities.open(url!, { listen: "127.0.0.1:0" })
    : await Entities.open(new ActorSystem(), { node });
  // The input ends if the test was killed.
  createInterface({ input: process.stdin }).on("line", program(entities, name)).on("close", () => process.exit(1));
  console.log(`ready at ${node?.addr}`);

  await stopSignal;
  await (node === undefined ? entities.close() : entities.system.shutdown().then(() => node.leave()));
  process.exit();
}
