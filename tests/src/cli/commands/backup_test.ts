// A backup is whole or absent, and replaces nothing by surprise.

import { assertEquals, assertMatch } from "@std/assert";
import { Interruption } from "../../../../src/cli/errors.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { needs } from "../../../support/permissions.ts";
import { fails, ok, serve, tempFolder, withEnv } from "../support.ts";
import { isWindows } from "../../../support/posix.ts";

needs("net", "read", "write");

const START = '{"format":"cinema-durable","version":2}\n';
const WHOLE = `${START}{"end":true,"lines":2}\n`;

/** A service whose export is what `body` returns. */
function exporting(body: () => string | ReadableStream<Uint8Array>) {
  const server = serve(({ url }) =>
    url.includes("kinds") ? Response.json({ admin: true, kinds: [] }) : new Response(body())
  );
  return Object.assign(server, { cinema: withEnv({ CINEMA_SERVICE: server.url }) });
}

Deno.test("a backup replaces only an earlier backup, and only with --force", async () => {
  await using folder = await tempFolder();
  let meanwhile = () => {};
  await using service = exporting(() => (meanwhile(), WHOLE));
  const backup = (args: string) => service.cinema(`backup ${folder.path}/${args}`);
  for (const name of ["a.jsonl", "a.gz"]) {
    assertMatch(await ok(backup(name)), /^Wrote \S+: 2 lines, \d+ B, in /);
    await fails(backup(name), /it exists.*--force/);
    await ok(backup(`${name} --force`));
  }
  assertEquals(await Deno.readTextFile(`${folder.path}/a.jsonl`), WHOLE);
  // Windows has no file modes.
  if (!isWindows) assertEquals((await Deno.stat(`${folder.path}/a.jsonl`)).mode! & 0o777, 0o600);
  assertEquals(await ok(service.cinema("backup -")), WHOLE);
  await fails(backup("missing/a.jsonl"), /there is no folder/);

  meanwhile = () => Deno.writeTextFileSync(`${folder.path}/shop.db`, "SQLite format 3");
  await fails(backup("shop.db"), /it exists/);
  await fails(backup("shop.db --force"), /it is not a backup/);
  assertEquals(await Deno.readTextFile(`${folder.path}/shop.db`), "SQLite format 3");
  assertEquals(folder.names(), ["a.gz", "a.jsonl", "shop.db"]);
});

Deno.test("an export that ends early, or lacks a line, leaves the earlier backup as it was", async () => {
  await using folder = await tempFolder();
  await Deno.writeTextFile(`${folder.path}/a`, WHOLE);
  for (const body of ["", START, WHOLE.slice(0, -1), WHOLE.replace('s":2', 's":3')]) {
    await using service = exporting(() => body);
    await fails(service.cinema(`backup ${folder.path}/a --force`), /No backup was written: The export was cut off/);
    await fails(service.cinema("backup -"), /The backup is incomplete/);
  }
  assertEquals([folder.names(), await Deno.readTextFile(`${folder.path}/a`)], [["a"], WHOLE]);
});

Deno.test("a slow backup reports progress; Ctrl-C or a silent service leaves no file", async () => {
  await using folder = await tempFolder();
  await using service = exporting(() =>
    new ReadableStream({ start: (to) => to.enqueue(new TextEncoder().encode(START)) })
  );
  for (const ending of ["interrupted", "silent"]) {
    const [clock, stop] = [new ManualClock(), new AbortController()];
    let reported = "";
    const options = { clock, signal: stop.signal, columns: 80, onError: (text: string) => reported = text };
    const running = service.cinema(`backup ${folder.path}/a.jsonl`, options);
    while (!reported.includes("Backing up: 1 lines, 40 B")) {
      await new Promise((next) => setTimeout(next, 5));
      await clock.advance(200);
    }
    assertMatch(folder.names().join(), /^a\.jsonl\.\w+\.partial$/);
    if (ending === "silent") {
      await clock.advance(60_000);
      await fails(running, /\rcinema: No backup was written: .* silent for 60 s/);
    } else {
      stop.abort(new Interruption("SIGINT"));
      await fails(running, /\rcinema: Interrupted by SIGINT. No backup was written/, 130);
    }
    assertEquals(folder.names(), []);
  }
});
