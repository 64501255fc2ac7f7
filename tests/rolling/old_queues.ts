/**
 * A real node of `e1e60b14` refuses to pause a queue, and lets no workflow pass a pause or the rate of a group. It is a
 * part of `deno task test:slow rolling`, and runs itself in that commit.
 *
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { toLines } from "../support/to_lines.ts";
import { postgresJs } from "../postgres/clients.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_queues.ts";

/** There are enough that each node gets some of their queues. */
const kindsOf = (prefix: string) =>
  Array.from({ length: 8 }, (_, n) => workflow(`${prefix}-${n}`, (_: void) => Promise.resolve("done")));
const [PLAIN, RATED] = [kindsOf("plain"), kindsOf("rated")];

async function open(url: string, id: string, seeds: string[]) {
  const stack = new AsyncDisposableStack();
  const system = stack.use(new ActorSystem({ onUnobservedFailure: () => {} }));
  const store = stack.use(await PostgresStore.open(stack.use(postgresJs(url)).client));
  const node = stack.use(new ClusterNode(id, "127.0.0.1:0", { preset: "local" }));
  await node.join(seeds);
  const entities = stack.use(await Entities.open(system, { store, node }));
  for (const kind of PLAIN) entities.host(kind, { queue: {} });
  if (id !== "old") {
    for (const kind of RATED) entities.host(kind, { queue: { group: () => "a", groupRate: { count: 1, per: 10 } } });
  }
  return Object.assign(stack, { entities, node });
}

/** Prints its address, and then what it makes of the queue that each line names. */
async function serve(url: string): Promise<void> {
  const { entities, node } = await open(url, "old", []);
  console.log(node.addr);
  for await (const name of toLines(Deno.stdin.readable)) {
    console.log(await entities.queue({ name }).then(() => "read", ({ name }) => name));
  }
}

async function check(): Promise<void> {
  await using release = await releaseOf("e1e60b14", PROGRAM);
  await using server = await PostgresServer.start();
  await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, server.url);
  await using mixed = await open(server.url, "new", [await old.read()]);
  const [{ entities }, kinds] = [mixed, [...PLAIN, ...RATED]];
  // The shards take a while to spread.
  await delay(15_000);
  const pauses = await Promise.all(kinds.map((kind) => entities.pauseQueue(kind).catch(({ name }) => name)));
  assertEquals(new Set(pauses), new Set([true, "UnhandledMessageError"]));
  const paused = kinds.filter((_, at) => pauses[at] === true);
  assert(RATED.some((kind) => !paused.includes(kind)) && PLAIN.some((kind) => paused.includes(kind)));
  for (const kind of RATED) if (paused.includes(kind)) await entities.resumeQueue(kind);
  for (const kind of kinds) await entities.at(kind, "1").start();
  await delay(3_000);
  for (const kind of kinds.filter((kind) => PLAIN.includes(kind) === paused.includes(kind))) {
    assertEquals((await entities.at(kind, "1").status()).waits, "queue", kind.name);
  }

  await mixed.disposeAsync();
  for (const { name } of paused) assertEquals(await old.ask(name), "ActorHeldError", name);

  old.signal("SIGKILL");
  await using upgraded = await open(server.url, "newer", []);
  for (const kind of kinds) {
    const wasPaused = await upgraded.entities.resumeQueue(kind, { timeout: 90_000 });
    assertEquals(wasPaused, PLAIN.includes(kind) && paused.includes(kind));
    assertEquals(await upgraded.entities.at(kind, "1").result({ timeout: 90_000 }), "done");
  }
  console.log("ok: e1e60b14 refuses to pause a queue, and holds one that is paused or has a rate for each group");
}

await (Deno.args.length > 0 ? serve(Deno.args[0]!) : check());
Deno.exit();
