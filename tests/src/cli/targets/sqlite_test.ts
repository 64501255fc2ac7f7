// `--db` with a SQLite file.

import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertMatch } from "@std/assert";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { migrationFrom } from "../../../../src/store/sqlite/formats.ts";
import { isLong } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { assertReads, cinema, fails, fillShop, json, ok, openShop, Orders, tempFolder, withEnv } from "../support.ts";

needs("net", "read", "write", "run");

Deno.test("the CLI reads and backs up a SQLite file once its service stops, and suggests --service until then", async (t) => {
  await using folder = await tempFolder();
  const cinema = withEnv({ CINEMA_DB: `${folder.path}/shop.db` });
  {
    await using shop = await openShop(`${folder.path}/shop.db`);
    await fillShop(shop.entities);
    await fails(cinema("list"), /another process has it open.*--service/);
    await ok(shop.cinema(`backup ${folder.path}/running.jsonl`));
  }
  // Each command starts a thread.
  if (isLong) await assertReads(cinema);
  assertEquals(await ok(cinema("list")), "KIND     TYPE\naccount  actor\norder    workflow\n");
  assertMatch(await ok(cinema("list order --status undone")), /\n3 +undone .* Out of stock\n$/);
  const [{ lines, bytes, file }] = await json(cinema(`backup ${folder.path}/stopped.jsonl.gz --json`));
  assertEquals(bytes, (await Deno.stat(file)).size);
  assertEquals((await Deno.readTextFile(`${folder.path}/running.jsonl`)).split("\n").length - 1, lines);

  await t.step("a backup can be imported, and `cinema list` fails until the import is indexed", async () => {
    {
      await using copy = await SqliteStore.open(`${folder.path}/copy.db`);
      await copy.import((await Deno.open(file)).readable);
    }
    assertMatch(await ok(cinema(`show order 1 --db ${folder.path}/copy.db`)), /Result +"tea"/);
    await fails(cinema(`list order --db ${folder.path}/copy.db`), /not indexed yet/);
  });
});

Deno.test("the CLI prints instances of classes that only the service registers", async () => {
  await using folder = await tempFolder();
  const path = `${folder.path}/shop.db`;
  {
    await using shop = await openShop(path);
    await shop.entities.at(Orders, "1").start({ does: "price" });
    await shop.entities.at(Orders, "1").result();
  }
  const main = import.meta.resolve("../../../../src/cli/main.ts");
  const args = [
    "run",
    "--quiet",
    "--allow-env",
    "--allow-read",
    "--allow-write",
    main,
    "show",
    "order",
    "1",
    "--db",
    path,
  ];
  const { stdout, code } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  assertMatch(
    new TextDecoder().decode(stdout),
    /Result +\{ total: Money\("250"\), on: Temporal.PlainDate\("2026-12-25"\)/,
  );
  assertEquals(code, 0);
});

Deno.test("reading with --db never creates, initializes or upgrades a file", async () => {
  await using folder = await tempFolder();
  await fails(cinema(`list --db ${folder.path}/new/shop.db`), /no such file/);
  assertEquals(folder.names(), []);
  const path = `${folder.path}/shop.db`;
  await Deno.writeTextFile(path, "");
  await fails(cinema(`list --db ${path}`), /it is empty/);
  assertEquals((await Deno.stat(path)).size, 0);
  {
    using database = new DatabaseSync(path);
    database.exec([...migrationFrom(0), "pragma user_version = 2"].join(";"));
  }
  const before = await Deno.readFile(path);
  await fails(cinema(`list --db ${path}`), /earlier format 2/);
  assertEquals(await Deno.readFile(path), before);
});
