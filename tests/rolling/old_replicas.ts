/**
 * A replica with `listen: false` names one of the last release without a tunnel as too old, also beside a new one that
 * both reach. That release still starts on the store afterwards.
 *
 * @module
 */

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { Replica, totals } from "../postgres/replicas/process.ts";
import { releaseOf } from "./released_process.ts";

await using server = await PostgresServer.start();
await using release = await releaseOf("4003dae1", "tests/postgres/replicas/program.ts");
const { url } = server;

function startOld(): Promise<Replica> {
  return Replica.start(
    { url },
    (command) => command.map((arg) => arg.replace(/.*(?=\/tests\/postgres\/)/, release.folder)),
  );
}

async function assertRefusedBeside({ addr }: Replica): Promise<void> {
  const { message } = await assertRejects(() => Replica.start({ url, listen: false }), Error, `a replica at ${addr}`);
  assertStringIncludes(message, "too old for listen: false");
}

await using old = await startOld();
assertEquals(await old.add(), totals(1));
await assertRefusedBeside(old);
await using updated = await Replica.start({ url });
await assertRefusedBeside(old);
assertEquals(await updated.add(), totals(2));
await old.stop();

await using portless = await Replica.start({ url, listen: false });
assertEquals(await portless.add(), totals(3));
await portless.stop();
await using rolledBack = await startOld();
assertEquals(await rolledBack.add(), totals(4));
console.log("A replica without a tunnel is named as too old, and starts again on the store");
