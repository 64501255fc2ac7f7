// Entities that are opened from a path own their parts.

import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ask, MailboxClosedError, MethodActor, SystemClosedError } from "../../../../mod.ts";
import { Entities, SqliteStore, StoreError, workflow } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { Adding, Counters, load, Waits } from "./counters.ts";

needs("read", "write", "run");

Deno.test("Entities.open() rejects anything but a path or PostgreSQL URL, and never falls back to memory", async () => {
  const cases: [unknown, string][] = [
    ...[undefined, null, "", "undefined"].map((unset): [unknown, string] => [unset, "not set"]),
    [":memory:", "without an argument"],
    ...["$DATABASE_URL", "undefined/app.db"].map((path): [unknown, string] => [path, "begins with a variable"]),
    ["postgres:/u:secret@127.0.0.1/db", "a part of a URL"],
    ["u:secret@127.0.0.1:1/db", "a part of a URL"],
    [5432, "type number"],
    ["mysql://u:secret@127.0.0.1/db", "mysql: URL"],
    ["prisma+postgres://127.0.0.1/?api_key=secret", "prisma+postgres: URL"],
    ["psql 'postgresql://u:secret@127.0.0.1/db'", "remove what comes before"],
    ["host=127.0.0.1 password=secret", "write it as postgres://"],
  ];
  for (const [where, text] of cases) {
    assert(!(await assertRejects(() => Entities.open(where as string), TypeError, text)).message.includes("secret"));
  }
  await assertRejects(
    () => Entities.open("a.db", { store: {} } as never),
    TypeError,
    "Entities.open(system, { store })",
  );
});

Deno.test("Entities.open() without arguments creates its own memory store, and closes its own system", async () => {
  await using one = await Entities.open();
  const two = await Entities.open();
  one.host(Waits, () => Promise.resolve("one"));
  two.host(Waits, () => Promise.resolve("two"));
  for (const entities of [one, two]) assert(entities instanceof Entities && await entities.at(Waits, "a").start());
  await two.close();
  assertThrows(() => two.system.spawn(() => new class extends MethodActor {}()), SystemClosedError);
  assertEquals(await one.at(Waits, "a").result(), "one");
  assertThrows(() => one.at(workflow("other"), "a"), TypeError, "host it first");
  assertThrows(() => one.host(Waits, () => Promise.resolve("")), TypeError, "hot reload");
});

Deno.test("closing lets a step finish and call actors, and frees the file", () =>
  inFolder(async (folder) => {
    const path = `${folder}/app.db`;
    const { entities, counter } = await load(path, "one");
    const [started, closing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const Jobs = workflow<void, string>("job");
    entities.host(
      Jobs,
      (_, { step }) => step("slow", () => (started.resolve(), closing.promise.then(() => counter.add()))),
    );
    await entities.at(Jobs, "a").start();
    await started.promise;
    const refused = await assertRejects(
      () => SqliteStore.open(path),
      StoreError,
      "already open, in this very process",
    );
    assertStringIncludes(refused.message, "hot reload");
    const closed = entities.close();
    // The step continues only after a whole commit, by which time a close() that did not wait would have aborted it.
    assertEquals(await ask(entities.at(Counters, "other")).add(), "one 1");
    closing.resolve();
    await closed;
    await assertRejects(() => counter.add(), MailboxClosedError);
    await using again = await Entities.open(path);
    again.host(Jobs, (_, { step }) => step("slow", () => "ran again"));
    assertEquals(await again.at(Jobs, "a").result(), "one 1");
  }));

Deno.test("Entities.open() accepts listen: false with a SQLite path and creates no cluster node", () =>
  inFolder(async (folder) => {
    await using entities = await Entities.open(`${folder}/app.db`, { listen: false });
    assertEquals(entities.node, undefined);
  }));

Deno.test("a program on SQLite needs only its folder, and only a URL loads the PostgreSQL client", () =>
  inFolder(async (folder) => {
    const { imports, compilerOptions } = JSON.parse(
      await Deno.readTextFile(new URL("../../../../deno.json", import.meta.url)),
    );
    const broken = 'data:text/javascript,export default null; throw new Error("It was loaded")';
    // With other compiler options, Deno would compile the library again, for this program and for the next one.
    const config = { imports: { ...imports, postgres: broken }, compilerOptions, lock: false };
    await Deno.writeTextFile(`${folder}/deno.json`, JSON.stringify(config));
    await Deno.mkdir(`${folder}/data`);
    await Deno.writeTextFile(
      `${folder}/main.js`,
      `import { Entities } from "${import.meta.resolve("../../../../src/durable/mod.ts")}";
      await (await Entities.open("data/app.db")).close();
      console.log(await Entities.open("postgres://127.0.0.1:1/none").catch((error) => error.message));`,
    );
    const args = ["run", "--quiet", "--no-prompt", "--allow-read=data", "--allow-write=data", "main.js"];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: folder }).output();
    assertEquals(new TextDecoder().decode(stdout), "It was loaded\n", new TextDecoder().decode(stderr));
  }));

Deno.test("an idempotency key among the options of a call is refused, since it belongs in at()", async () => {
  await using entities = await Entities.open();
  entities.hostInMemory(Counters, () => new Adding());
  const options = { timeout: 1_000, idempotencyKey: "click" };
  await assertRejects(() => ask(entities.at(Counters, "a")).add({}, options), TypeError, "use entities.at(");
});
