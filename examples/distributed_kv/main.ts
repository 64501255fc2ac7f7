/**
 * A key-value store of several processes. Any node sets and gets; the nodes see each other come, fail and go, and no
 * value is lost with them. `README.md` beside this file says how to start it, `demo.ts` plays a session by itself.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode, JoinError } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, StoreError } from "@cinema/cinema/durable";
import { BindError } from "@cinema/cinema/remote";
import postgres from "postgres";
import { interrupted } from "../interrupted.ts";
import { type CommandLine, readCommandLine, USAGE } from "./command_line.ts";
import { oneLine } from "../one_line.ts";
import { lineOf } from "./report.ts";
import { Shell } from "./shell.ts";
import { Value, Values } from "./values.ts";
import { toLines } from "../to_lines.ts";

const command = readCommandLine(Deno.args);
if (command.kind === "help") console.log(USAGE);
else if (command.kind === "wrong") giveUp(`${command.problem}\n\n${USAGE}`, 2);
else await run(command);

async function run({ id, seeds, hostname, port, key, database }: CommandLine & { kind: "run" }): Promise<void> {
  await using system = new ActorSystem();
  const options = { preset: "local", ...key === undefined ? {} : { key } } as const;
  const host = hostname.includes(":") ? `[${hostname}]` : hostname;
  await using node = new ClusterNode(id, `${host}:${port}`, options);
  const following = follow(node);
  try {
    await node.startServer();
  } catch (error) {
    if (!(error instanceof BindError)) throw error;
    const isInUse = error.cause instanceof Deno.errors.AddrInUse;
    return giveUp(isInUse ? `${error.message}. Choose another port with --port` : error.message, 1);
  }
  say(id, `listening on ${node.addr}; type help`);
  if (seeds.length > 0) say(id, `joining by way of ${seeds.join(", ")}`);
  const sql = postgres(database, { onnotice: () => {} });
  let store: PostgresStore;
  try {
    await node.join(seeds);
    store = await PostgresStore.open(sql);
  } catch (error) {
    if (!(error instanceof JoinError || error instanceof StoreError)) throw error;
    await sql.end();
    return giveUp(error.message, 1);
  }
  // From here on the keys live on this node, too.
  const entities = await Entities.open(system, { store, node });
  entities.host(Values, () => new Value({ value: null }));
  say(id, "ready");
  const ended = await Promise.race([interrupted(), read(id, new Shell(node, entities))]);
  if (ended === "quit") Deno.exit(0);
  // It hands its keys over first.
  await entities.close();
  await node.leave();
  await following;
  await store[Symbol.asyncDispose]();
  await sql.end();
  Deno.exit();
}

/** Shows what happens, until the node has left. */
async function follow(node: ClusterNode): Promise<void> {
  for await (const event of node.events) {
    const line = lineOf(event);
    if (line !== undefined) say(node.id, line);
  }
}

/** Carries out what is typed, one line after the other. */
async function read(id: string, shell: Shell): Promise<"leave" | "quit"> {
  prompt(id);
  for await (const line of toLines(Deno.stdin.readable)) {
    const { text, ends } = await shell.run(line);
    if (text !== "") console.log(text);
    if (ends !== undefined) return ends;
    prompt(id);
  }
  return "leave";
}

/** Shows a line of news above the prompt. */
function say(id: string, text: string): void {
  const isTerminal = Deno.stdin.isTerminal();
  console.log(`${isTerminal ? "\r" : ""}[${id}] ${oneLine(text)}`);
  prompt(id);
}

function prompt(id: string): void {
  if (Deno.stdin.isTerminal()) Deno.stdout.writeSync(new TextEncoder().encode(`${id}> `));
}

function giveUp(message: string, exitCode: number): void {
  console.error(message);
  Deno.exitCode = exitCode;
}
