/**
 * Three real processes get SIGTERM while they work on orders: one after another in a rolling deployment, and then all
 * at once. It is a part of `deno task test:slow deployments`. Arguments choose the cases that have them all in their
 * names.
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { type Member, type Platform, PLATFORMS, ProcessCluster } from "./cluster.ts";

const BATCH = 60;

/** The time in which the members hear of a new one. */
const GOSSIP_MS = 2_000;

async function place({ program }: Member, batch: number): Promise<void> {
  await program.type(`place ${batch * BATCH} ${BATCH}`);
  await program.until(`accepted ${BATCH} from ${batch * BATCH}`);
}

async function check(platform: Platform): Promise<void> {
  await using cluster = await ProcessCluster.open(import.meta.resolve("./orders_program.ts"), platform);
  const all: Member[] = [];
  for (const name of ["a1", "b1", "c1"]) all.push(await cluster.start(name));
  for (const [batch, old] of all.slice().entries()) {
    all.push(await cluster.start(old.name.replace("1", "2")));
    await delay(GOSSIP_MS);
    await place(all.at(-1)!, batch);
    await cluster.stop(old);
  }
  await delay(GOSSIP_MS);
  await place(all.at(-1)!, 3);
  await cluster.stop(...cluster.members);

  const results = await Promise.all(all.map(({ program }) => program.ended()));
  const lines = all.flatMap(({ program }) => program.lines).filter((line) => line.startsWith("booked "));
  const distinct = (column: number) => new Set(lines.map((line) => line.split(" ")[column])).size;
  const count = 4 * BATCH;
  assertEquals(
    {
      exitCodes: results.map(({ code }) => code),
      log: results.map(({ stderr }) => stderr).join(""),
      bookings: lines.length,
      orders: distinct(1),
      stockNumbers: distinct(2),
    },
    { exitCodes: Array(6).fill(0), log: "", bookings: count, orders: count, stockNumbers: count },
  );
  if (platform.store === "no store") return;
  const { program } = await cluster.start("reader");
  await program.type("total");
  assertEquals(await program.until("total "), `total ${count}`);
}

for (const platform of PLATFORMS) {
  const name = `orders in a deployment and a stop of all, on ${platform.runtime} with ${platform.store}`;
  if (!Deno.args.every((word) => name.includes(word))) continue;
  await check(platform);
  console.log(`${name}: each was booked once`);
}
