// Keys that run again, as programs see them that only have the database.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, AskTimeoutError } from "@cinema/cinema";
import { Caller, Entities, workflow } from "@cinema/cinema/durable";
import { cinema, ok } from "../src/cli/support.ts";
import { assertRerunsContinue } from "../src/workflow/fixtures/reruns.ts";
import { inStore, serverUrl } from "./clients.ts";

const Posts = workflow("post", (n: number, { step }) => step("publish", () => n));

Deno.test("Reruns and delayed starts in a stored fixture resume", () =>
  inStore(({ store }) => assertRerunsContinue(store)));

Deno.test("A Caller and the command line get the result of their own start, not that of the run before", () =>
  inStore(async ({ store, schema }) => {
    const url = new URL(serverUrl());
    url.searchParams.set("schema", schema);
    await using caller = await Caller.open(url.href);
    for (const n of [1, 2]) {
      await caller.start(Posts, "7", n);
      await assertRejects(() => caller.result(Posts, "7", { timeout: 100 }), AskTimeoutError);
      await using system = new ActorSystem();
      await using entities = await Entities.open(system, { store });
      entities.host(Posts, { rerun: "wait" });
      assertEquals(await caller.result(Posts, "7"), n);
      if (n === 2) assertEquals(await ok(cinema(`start post 7 3 --wait --db ${url}`)), "3\n");
    }
  }));
