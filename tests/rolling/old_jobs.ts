/**
 * After a rollback, a real process of `4003dae1` continues the jobs that use no new option, and holds those under a
 * `concurrency`. It is a part of `deno task test:slow rolling`, and runs itself in that commit.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, PostgresStore, type QueueOptions, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { postgresJs } from "../postgres/clients.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_jobs.ts";
const [Plain, Bounded] = [workflow<string, string>("plain"), workflow<string, string>("bounded")];
const KEYS = ["a", "b", "c"];

async function open(url: string, queue: QueueOptions<string>, work = () => Promise.resolve()) {
  const stack = new AsyncDisposableStack();
  const system = stack.use(new ActorSystem({ onUnobservedFailure: () => {} }));
  const store = stack.use(await PostgresStore.open(stack.use(postgresJs(url)).client));
  const entities = stack.use(await Entities.open(system, { store }));
  for (const kind of [Plain, Bounded]) {
    entities.host(kind, async (input, { step }) => {
      if (input === "bad") throw new Rejection("As planned");
      return await step("work", () => work().then(() => input));
    }, { rerun: "wait", delay: 0, maxSteps: 1, queue: kind === Plain ? { limit: 2 } : queue });
  }
  const resultsOf = (kind: typeof Plain) => Promise.all(KEYS.map((key) => entities.at(kind, key).result()));
  return Object.assign(stack, { entities, resultsOf });
}

/** The results of the plain jobs, and what it makes of the other queue and of a job that this has admitted. */
async function rollBack(url: string): Promise<string> {
  await using old = await open(url, { limit: 2 });
  const reads = [old.entities.queue(Bounded), old.entities.at(Bounded, "a").status()];
  const outcomes = await Promise.all(reads.map((read) => read.then(() => "read", ({ name }) => name)));
  return [...await old.resultsOf(Plain), ...outcomes].join(" ");
}

async function check(): Promise<void> {
  await using release = await releaseOf("4003dae1", PROGRAM);
  await using server = await PostgresServer.start();
  {
    await using first = await open(server.url, { concurrency: 2 }, () => new Promise(() => {}));
    for (const [key, input] of [["a", "bad"], ["a", "a"], ["a", "next"], ["b", "b"], ["c", "c"]] as const) {
      for (const kind of [Plain, Bounded]) await first.entities.at(kind, key).start(input);
      await delay(1_000);
    }
  }
  await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, server.url);
  assertEquals(await old.read(), "next b c ActorHeldError ActorHeldError");
  await using upgraded = await open(server.url, { concurrency: 2 });
  assertEquals(await upgraded.resultsOf(Bounded), ["next", "b", "c"]);
  console.log("ok: 4003dae1 continues jobs without the new options, and holds those under a concurrency");
}

if (Deno.args.length > 0) console.log(await rollBack(Deno.args[0]!));
else await check();
Deno.exit();
