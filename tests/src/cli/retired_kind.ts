// A kind is retired on a real store, with the command line and the recipe of the manual.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Entities, workflow } from "../../../src/durable/mod.ts";
import { get } from "../../support/observer.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { until } from "../../support/patience.ts";
import { fails, json, ok, openShop, TOKEN } from "./support.ts";

const Mails = workflow("mail", async (waits: boolean, { step, sleep }) => {
  await step("send", () => {});
  if (waits) await sleep(3_600_000);
});

async function recipe(): Promise<(entities: unknown, name: string) => Promise<void>> {
  const page = await Deno.readTextFile(new URL("../../../examples/guide/recipes/workflows.md", import.meta.url));
  const code = /## Retire or rename a kind[^]+?```ts\n([^]+?)```/.exec(page)![1]!;
  return (await import(`data:application/typescript,${encodeURIComponent(code)}`)).retire;
}

/** `where` is the path or the URL of an empty store. */
export async function assertRetires(where: string): Promise<void> {
  using _log = recordLog();
  {
    await using before = await Entities.open(where);
    before.host(Mails, { keep: 1_000, queue: { limit: 1 } });
    for (const key of ["ended", "asleep", "queued"]) await before.at(Mails, key).start(key !== "ended");
    await before.at(Mails, "ended").result();
    await before.schedule(Mails, "daily").set({ cron: "0 7 * * *", input: false });
    await before.schedule(Mails, "often").set({ cron: "* * * * * *", input: false });
  }
  await using shop = await openShop(where);
  const [{ cinema, page }, entities] = [shop, shop.entities as Entities];
  const gauges = async () => {
    const metrics = await (await get(page, "/metrics", { headers: { authorization: `Bearer ${TOKEN}` } })).text();
    return [...metrics.matchAll(/^cinema_(\w+)_kinds\{kind="mail"\} 1/gm)].map(([, gauge]) => gauge).join();
  };
  await until(async () => await gauges() === "unserved,overdue");

  assertMatch(await ok(cinema("schedules")), /\nmail +daily +active, no host +0 7 \* \* \* \(UTC\) +\d{4}-/);
  assertStringIncludes(await ok(cinema("delete-schedule mail daily")), 'Deleted the schedule "mail/daily"');
  await fails(cinema("delete-schedule mail daily"), /it does not exist/);
  await fails(cinema("delete-schedule male daily"), /No node with an observer hosts the kind/);
  assertEquals((await json(cinema("schedules mail --json"))).map(({ name }) => name), ["often"]);

  await (await recipe())(entities, "mail");
  await until(async () => await entities.count(Mails) === 0);
  assertEquals([await json(cinema("schedules --json")), await gauges()], [[], ""]);
}
