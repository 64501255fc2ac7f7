// Running a failed workflow again through a service.

import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../../../support/permissions.ts";
import { fails, fillShop, json, ok, openShop, Orders, TOKEN } from "../support.ts";

needs("net");

Deno.test("`cinema rerun` restarts an undone workflow and explains why it refuses others", async () => {
  await using shop = await openShop();
  const { cinema, entities } = shop;
  await fillShop(entities);
  await entities.at(Orders, "2").terminate();
  await fails(cinema("retry order 2"), /it has ended.*rerun/);
  const { out, err } = await cinema("rerun order 2");
  assertEquals(out, 'Started "order/2" again\n');
  assertMatch(err, /Completed steps are repeated.*fork/);
  await ok(cinema('send order 2 {"type":"paid","by":"ada"} --wait'));
  await fails(cinema("rerun order 3 --wait"), /was undone: Out of stock/);
  assertEquals((await json(cinema("rerun order 3 --json")))[0].outcome, "rerun");
  await fails(cinema("rerun order 1"), /it is not undone/);
  await fails(cinema("rerun order 99"), /has not started/);
  await fails(cinema("rerun account ada"), /it is an actor/);
});

Deno.test("a rerun needs admin, also in bulk", async () => {
  for (const admin of [false, true]) {
    await using shop = await openShop(undefined, { admin, control: !admin });
    await fillShop(shop.entities);
    if (!admin) await fails(shop.cinema("rerun order 3"), /admin: true/);
    const response = await fetch(`${shop.url}/repair.json`, {
      method: "POST",
      headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
      body: JSON.stringify({ action: "rerun", kind: "order", filter: { status: ["done", "undone"] }, count: 2 }),
    });
    assertMatch(await response.text(), admin ? /"changed":1,"unchanged":1,"failed":0/ : /pass admin: true/);
  }
});
