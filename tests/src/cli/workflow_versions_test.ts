// The versions of workflows, as the command line and the observer show them.

import { assertEquals } from "@std/assert";
import { observer } from "../../../src/observer/mod.ts";
import { Entities, workflow } from "../../../src/durable/mod.ts";
import { needs } from "../../support/permissions.ts";
import { type Cinema, json, ok, serve, tempFolder, TOKEN, withEnv } from "./support.ts";

needs("net", "read", "write");

const Orders = workflow("order", (_: void, { sleep }) => sleep(3_600_000));

/** What the command of `versions.md` lists, and the version that `show` prints for the first workflow. */
async function versionsIn(cinema: Cinema) {
  const [, command] = /^cinema (.*?) \|/m.exec(await Deno.readTextFile("examples/guide/workflows/versions.md"))!;
  const listed = (await json(cinema(command!))).map(({ version = "0" }) => version);
  return { listed, shown: /Version +(.*)/.exec(await ok(cinema("show order 0")))?.[1] };
}

Deno.test("the CLI lists workflow versions, and shows version 0 only if the kind has several", async () => {
  await using folder = await tempFolder();
  const path = `${folder.path}/shop.db`;
  const releases = [
    { options: {}, listed: ["0"], shown: undefined },
    { options: { version: "1", older: { "0": Orders.code } }, listed: ["1", "0"], shown: "0" },
  ];
  for (const [n, { options, ...expected }] of releases.entries()) {
    {
      await using entities = await Entities.open(path);
      entities.host(Orders, options);
      await entities.at(Orders, `${n}`).start();
      using page = observer(entities.system, { token: TOKEN, history: false, data: true });
      await using server = serve(page);
      assertEquals(await versionsIn(withEnv({ CINEMA_SERVICE: server.url, CINEMA_TOKEN: TOKEN })), expected);
    }
    assertEquals(await versionsIn(withEnv({ CINEMA_DB: path })), expected);
  }
});
