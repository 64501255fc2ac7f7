/**
 * The observer's page, which shows what the actors of a process and its cluster are doing, with a busy system to watch.
 *
 * Run it:
 *
 *     deno run --allow-net examples/observer/main.ts
 *
 * Then open the URL that it prints in a browser. It runs until you press Ctrl-C:
 *
 *     Look at http://127.0.0.1:8000/?token=...
 *
 * With `--cut 10` one of the three nodes is cut off after ten seconds; `--empty` shows a system without actors.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { observer } from "@cinema/cinema/observer";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { type Command, readCommandLine, USAGE } from "./command_line.ts";
import { openShop } from "./shop.ts";
import { ThreeNodes } from "./three_nodes.ts";

const token = crypto.randomUUID();
const command = readCommandLine(Deno.args);
if (command.kind === "help") console.log(USAGE);
else if (command.kind === "wrong") giveUp(`${command.problem}\n\n${USAGE}`, 2);
else if (command.isEmpty) await runEmpty(command);
else await runShop(command);
Deno.exit(); // A stalled request would keep the process alive.

async function runEmpty({ port }: Command & { kind: "run" }): Promise<void> {
  await using system = new ActorSystem();
  using page = observer(system, { name: "Nothing yet", token });
  await serve(port, page);
}

async function runShop({ port, cutAfterMs }: Command & { kind: "run" }): Promise<void> {
  // The page shows the failures, so the console does not have to.
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using cluster = new ThreeNodes();
  await cluster.join();
  openShop(system);
  if (cutAfterMs !== undefined) cluster.cutAfter(cutAfterMs);
  using page = observer(system, { cluster: cluster.first, name: "Shop", token });
  // Clicking a node shows its actors. For that, the node needs an observer, but no HTTP server.
  await using others = new AsyncDisposableStack();
  for (const node of cluster.nodes.slice(1)) {
    const branch = others.use(new ActorSystem({ onUnobservedFailure: () => {} }));
    openShop(branch);
    others.use(observer(branch, { cluster: node }));
  }
  await serve(port, page);
}

/** Serves the page to browsers on this computer, until Ctrl-C. */
async function serve(port: number, page: ReturnType<typeof observer>): Promise<void> {
  const onListen = ({ port }: { port: number }) => console.log(`Look at http://127.0.0.1:${port}/?token=${token}`);
  try {
    const stopSignal = listenForStop();
    const server = Deno.serve({ hostname: "127.0.0.1", port, onListen }, page);
    await stopSignal;
    page[Symbol.dispose]();
    await closeServer(server);
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    giveUp(`Cannot listen on 127.0.0.1:${port}: the port is in use. Choose another one with --port`, 1);
  }
}

function giveUp(message: string, exitCode: number): void {
  console.error(message);
  Deno.exitCode = exitCode;
}
