// A restore is whole or absent, and never mixes a backup with other data.

import { gzipSync } from "node:zlib";
import { assertEquals, assertMatch } from "@std/assert";
import { Interruption } from "../../../../src/cli/errors.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { needs } from "../../../support/permissions.ts";
import { assertReads, cinema, fails, fillShop, HOSTILE, json, ok, openShop, tempFolder } from "../support.ts";

needs("net", "read", "write");

const START = '{"format":"cinema-durable","version":1}\n';
const ADA = '{"kind":"account","key":"ada","state":{"cents":3},"seq":0,"version":0}\n';
const WHOLE = `${START}${ADA}{"end":true}\n`;

Deno.test("`cinema restore` restores all data, and the workflows resume", async () => {
  await using folder = await tempFolder();
  const [file, db] = [`${folder.path}/shop.gz`, `${folder.path}/new/shop.db`];
  await using old = await openShop(`${folder.path}/old.db`);
  await fillShop(old.entities);
  const written = await json(old.cinema(`backup ${file} --json`));
  await fails(old.cinema(`restore ${file}`), /name a new store with --db/, 2);
  assertEquals(await json(cinema(`restore ${file} --db ${db} --json`)), written);
  await using shop = await openShop(db);
  while ((await shop.cinema("list order")).err.includes("index"));
  await assertReads(shop.cinema);
  await ok(shop.cinema('send order 2 {"type":"paid","by":"Ada"}'));
  assertMatch(await ok(shop.cinema("start order 2 --wait")), /Ada/);
});

Deno.test("`cinema restore` refuses a store that is open or has data, but accepts an empty used one", async () => {
  await using folder = await tempFolder();
  const db = `${folder.path}/shop.db`;
  const restore = (stdin: string) => cinema(`restore - --db ${db}`, { stdin });
  {
    await using _shop = await openShop(db);
    await fails(restore(WHOLE), /has it open. Stop it/);
    await fails(cinema(`list --db ${db}`), /--service.*serveObserver/);
  }
  await fails(restore(START + ADA), /cut off/);
  assertMatch(await ok(restore(WHOLE)), /^Restored the backup: 3 lines/);
  await fails(restore(WHOLE.replace("ada", "bob")), /its store has data/);
  assertEquals((await json(cinema(`list account --db ${db} --json`))).map(({ key }) => key), ["ada"]);
});

Deno.test("restoring a missing, corrupt or truncated backup creates no store", async () => {
  await using folder = await tempFolder();
  const db = `${folder.path}/shop.db`;
  const zipped = new Uint8Array(gzipSync(WHOLE));
  const waiting = JSON.stringify({ kind: "order", key: HOSTILE, inbox: "start", text: "1" });
  const damaged: [string | Uint8Array, RegExp][] = [
    [START + ADA, /shop\.db: .*cut off/],
    [zipped.slice(0, -4), /damaged or was cut off/],
    [zipped.with(-6, ~zipped.at(-6)!), /damaged or was cut off/],
    [`${START}${waiting}\n`, /\\u202eevil/],
  ];
  for (const [stdin, error] of damaged) await fails(cinema(`restore - --db ${db}`, { stdin }), error);
  await fails(cinema(`restore ${folder.path}/none --db ${db}`), /there is no such file/);
  await fails(cinema(`restore ${folder.path} --db ${db}`), /it is a folder/);
  assertEquals(folder.names(), []);
  await Deno.writeTextFile(`${db}-wal`, "of an earlier store");
  await fails(cinema(`restore - --db ${db}`, { stdin: WHOLE }), /shop\.db-wal exists/);
});

Deno.test("a slow restore reports progress, and Ctrl-C leaves no store", async () => {
  await using folder = await tempFolder();
  const [clock, stop] = [new ManualClock(), new AbortController()];
  const stdin = new ReadableStream({ start: (to) => to.enqueue(new TextEncoder().encode(START + ADA)) });
  let reported = "";
  const options = { stdin, clock, signal: stop.signal, columns: 80, onError: (text: string) => reported = text };
  const running = cinema(`restore - --db ${folder.path}/shop.db`, options);
  while (!reported.includes("Restoring: 2 lines")) {
    await new Promise((next) => setTimeout(next, 5));
    await clock.advance(200);
  }
  assertMatch(folder.names().join(), /^shop\.db\.partial-\w+$/);
  stop.abort(new Interruption("SIGINT"));
  await fails(running, /all of the backup or nothing/, 130);
  assertEquals(folder.names(), []);
});
