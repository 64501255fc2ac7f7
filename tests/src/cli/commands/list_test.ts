// What `list`, `show` and `pause-queue` say about delayed jobs, actors without a state, and groups without jobs.

import { assertEquals, assertMatch } from "@std/assert";
import { type Entities, workflow } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";
import { Alarms, hostAlarms } from "../../observer/alarms.ts";
import { fails, ok, openShop } from "../support.ts";

needs("net", "read", "write");

const Mails = workflow("mail", (tenant: string) => Promise.resolve(tenant));

Deno.test("`cinema list` says until when a job is delayed", async () => {
  await using shop = await openShop();
  const due = new Date(Math.ceil(Date.now() / 1_000) * 1_000 + 86_400_000);
  shop.entities.host(Mails, { delay: () => due });
  await shop.entities.at(Mails, "1").start("acme");
  assertMatch(await ok(shop.cinema("list mail")), new RegExp(`delayed until ${due.toJSON().slice(0, 19)}Z`));
});

Deno.test("`cinema list` finds an actor that has only timers by its key, and `show` says that it cuts them", async () => {
  await using shop = await openShop();
  hostAlarms(shop.entities as Entities);
  await shop.entities.at(Alarms, "hall").send({ type: "arm", count: 60 });
  assertMatch(await ok(shop.cinema("list alarm --prefix hall")), /^hall/m);
  assertMatch((await shop.cinema("list alarm --prefix Hall")).err, /case-sensitive/);
  assertMatch((await shop.cinema("show alarm hall")).err, /Only 50 pending deliveries are shown/);
  assertEquals((await shop.cinema("show alarm hall --limit 60")).err, "");
});

Deno.test("`cinema pause-queue` notes that a group has no jobs, and refuses a long pause in words", async () => {
  await using shop = await openShop();
  shop.entities.host(Mails, { queue: { concurrency: 1, group: String } });
  await ok(shop.cinema("pause-queue mail"));
  await shop.entities.at(Mails, "1").start("zenith");
  assertEquals((await shop.cinema("pause-queue mail --group Zenith")).err, "This group has no jobs.\n");
  assertEquals((await shop.cinema("pause-queue mail --group zenith")).err, "");
  await fails(shop.cinema("pause-queue mail --for 9999d"), /shorter than ten years/);
});

Deno.test("`cinema pause-queue` counts a delayed job as a job of its group", async () => {
  await using shop = await openShop();
  shop.entities.host(Mails, { queue: { group: String }, delay: () => 3_600_000 });
  await shop.entities.at(Mails, "1").start("later");
  assertEquals((await shop.cinema("pause-queue mail --group later")).err, "");
});
