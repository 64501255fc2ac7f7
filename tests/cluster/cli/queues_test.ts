// Pausing a queue through an observer, and the ends that it then counts.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Entities, workflow } from "../../../src/durable/mod.ts";
import { needs } from "../../support/permissions.ts";
import { fails, json, ok, openShop, TOKEN } from "./support.ts";

needs("net");

Deno.test("pause-queue and resume-queue are safe to repeat, and the metrics count the ends", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, shop.entities as Entities];
  const Mails = workflow("mail", (_: void) => Promise.resolve());
  entities.host(Mails, { queue: {} });
  assertEquals(await ok(cinema("pause-queue mail")), 'Paused the queue of "mail"\n');
  assertEquals(await ok(cinema("pause-queue mail")), 'The queue of "mail" was already paused\n');
  for (const line of ["start mail 1", "start mail 2", "cancel mail 2 --wait"]) await ok(cinema(line));
  assertEquals((await entities.at(Mails, "1").status()).waits, "queue");
  assertEquals(await json(cinema("resume-queue mail --json")), [{ kind: "mail", outcome: "resumed" }]);
  await entities.at(Mails, "1").result();
  await fails(cinema("pause-queue order"), /host the kind with a queue/);
  await fails(cinema("pause-queue account"), /kind of actor/);

  const metrics = await (await fetch(`${shop.url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  for (const series of ['"done"} 1', '"cancelled"} 1', '"failed"} 0']) {
    assertStringIncludes(metrics, `cinema_ended_workflows_total{kind="mail",cause=${series}`);
  }
});

Deno.test("pausing a queue needs admin", async () => {
  await using shop = await openShop(undefined, { control: true });
  await fails(shop.cinema("pause-queue order"), /admin: true/);
  const response = await fetch(`${shop.url}/repair.json`, {
    method: "POST",
    headers: { "authorization": `Bearer ${TOKEN}`, "content-type": "application/json" },
    body: JSON.stringify({ action: "pause-queue", kind: "order" }),
  });
  assertStringIncludes(`${response.status} ${await response.text()}`, '403 {"error":"The action');
});
