/**
 * Checks the law on one kind of connection, in real time.
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ConnectionPool, type EndpointOptions, RemoteServer } from "@cinema/cinema/remote";
import { deadline } from "@std/async";
import { HANG_MS } from "../support/patience.ts";
import { recordLog } from "../support/recorded_log.ts";
import { assertLaw } from "./law.ts";
import { remoteStages, serve } from "./stage.ts";

/** Runs the programs through a server and a client of a `ConnectionPool`, which both get `options`. */
export async function assertLawOver(
  hostname: string,
  options: Pick<EndpointOptions, "key" | "tls" | "transport">,
): Promise<void> {
  using _ = recordLog();
  await using system = new ActorSystem();
  await using server = await RemoteServer.bind({ hostname, port: 0 }, options);
  serve(system, server, ["there", "elsewhere"]);
  await using clients = new ConnectionPool({ ...options, askTimeout: HANG_MS });
  const stages = remoteStages("client", system, await clients.connect(server.address));
  await assertLaw(stages, (running) => deadline(running, HANG_MS));
}
