/**
 * A real process of `b955204` holds workflows that have a `transaction` step, although its own code would fit their
 * histories with an ordinary step. It is a part of `deno task test:slow rolling`, and runs itself in that commit.
 *
 * @module
 */

import { assertEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore, workflow, type WorkflowContext } from "@cinema/cinema/durable";
import { inStore, postgresJs } from "../postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_transactions.ts";
const Jobs = workflow<number, void, { type: "go" }>("job");

/** The long history has a snapshot. The first workflow has no transaction, and shows that the others could run. */
const STEPS = { plain: 1, short: 1, long: 1_200 };

async function job(steps: number, { step, receive }: WorkflowContext<number, { type: "go" }>): Promise<void> {
  for (let n = 0; n < steps; n++) await step("count", () => "x".repeat(100));
  await receive("go");
}

/** Runs the workflows until they wait, and returns an export. */
async function write(url: string): Promise<string> {
  await using ledger = postgresJs(url);
  return await inStore(async ({ store }) => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Jobs, async (steps, ctx) => {
      await (ctx.key === "plain"
        ? ctx.step("book", () => {})
        : ctx.transaction("book", ledger.client as never, () => {}));
      await job(steps, ctx);
    });
    for (const [key, steps] of Object.entries(STEPS)) {
      await entities.at(Jobs, key).start(steps);
      await until(async () => (await entities.at(Jobs, key).status()).waits !== undefined);
    }
    return await new Response(store.export()).text();
  }, { url });
}

/** Prints what the release makes of each workflow. */
async function read(folder: string): Promise<void> {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await SqliteStore.open(`${folder}/store.db`);
  await store.import((await Deno.open(`${folder}/export.jsonl`)).readable);
  await using entities = await Entities.open(system, { store });
  entities.host(Jobs, (steps, ctx) => ctx.step("book", () => {}).then(() => job(steps, ctx)));
  const outcomes = Object.keys(STEPS).map((key) => entities.at(Jobs, key)).map((ref) =>
    ref.send({ type: "go" }).then(() => ref.result()).then(() => "done", ({ name }) => name)
  );
  console.log(JSON.stringify(await Promise.all(outcomes)));
}

if (Deno.args.length > 0) await read(Deno.args[0]!);
else {
  await using release = await releaseOf("b955204", PROGRAM);
  await using server = await PostgresServer.start();
  const lines = await write(server.url);
  assertStringIncludes(lines, '"key":"long","snapshot"');
  await Deno.writeTextFile(`${release.folder}/export.jsonl`, lines);
  await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, release.folder);
  assertEquals(JSON.parse(await old.read()), ["done", "ActorHeldError", "ActorHeldError"]);
  console.log("ok: b955204 holds workflows that have a transaction step");
}
