import { assertEquals, assertRejects } from "@std/assert";
import { SqliteStore } from "../../../src/durable/mod.ts";
import { inFolder } from "../../support/folder.ts";
import { needs } from "../../support/permissions.ts";
import { assertMetaContinues } from "./fixtures/meta.ts";

needs("read", "write");

const readFixture = () => Deno.readTextFile(new URL("fixtures/meta.jsonl", import.meta.url));
const tellsIn = (text: string) => text.match(/"tell":.*"meta":\{.*?\}/g);

Deno.test("stored meta opens, is exported again, and reaches its handlers and workflows", () =>
  inFolder(async (folder) => {
    const fixture = await readFixture();
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await store.import(new Response(fixture).body!);
    assertEquals(tellsIn(await new Response(store.export()).text()), tellsIn(fixture)!);
    await assertMetaContinues(store);
  }));

Deno.test("an import refuses a tell whose meta is not a record of strings", () =>
  inFolder(async (folder) => {
    const damaged = (await readFixture()).replace('"meta":{"tenant":"acme"}', '"meta":{"tenant":{}}');
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await assertRejects(() => store.import(new Response(damaged).body!), Error, '"meta" must be an object whose');
  }));
