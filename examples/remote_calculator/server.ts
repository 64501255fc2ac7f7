/**
 * A calculator that other processes can use.
 *
 * Run it, and then `client.ts` in another terminal:
 *
 *     deno run --allow-net examples/remote_calculator/server.ts
 *
 * It listens on port 8080, unless you pass another as an argument (0 means any free port). It prints:
 *
 *     Listening on 127.0.0.1:8080
 *     In another terminal: deno run --allow-net examples/remote_calculator/client.ts 8080
 *
 * When you press Ctrl-C, it finishes the requests in progress and exits.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { BindError, LocalNode, MessageRouter, RemoteServer } from "@cinema/cinema/remote";
import { listenForStop } from "../support/stopping.ts";
import { readPort } from "../support/read_port.ts";
import { Calculator } from "./calculator.ts";
import { CalculatorProtocol } from "./messages.ts";

const port = readPort(Deno.args, "remote_calculator/server.ts", 8_080);
const stopSignal = listenForStop();
await using system = new ActorSystem();
const calculator = system.spawn(() => new Calculator());

const node = new LocalNode("calc-server");
const router = new MessageRouter().route(CalculatorProtocol, node.handler(calculator, { name: "calculator" }));
try {
  await using server = await RemoteServer.bind(`127.0.0.1:${port}`, router);
  console.log(`Listening on ${server.address.hostname}:${server.address.port}`);
  console.log(`In another terminal: deno run --allow-net examples/remote_calculator/client.ts ${server.address.port}`);
  await stopSignal;
  console.log("Closing");
} catch (error) {
  if (!(error instanceof BindError)) throw error;
  console.error(error.message);
  Deno.exitCode = 1;
}
