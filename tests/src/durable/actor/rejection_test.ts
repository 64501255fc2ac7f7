import { assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { live } from "../accounts.ts";
import { hostLog } from "./scripted_log.ts";

test("a rejection from the method of an event leaves the state as it was", () =>
  live(new MemoryStore({ forgets: false }), async (entities) => {
    const log = hostLog(entities, { a: (_, write) => write("first"), b: (_, write) => write("") });
    await log.send({ type: "a" });
    await assertRejects(() => log.send({ type: "b" }), Rejection);
    assertEquals(await log.send({ type: "read" }), ["first"]);
  }));
