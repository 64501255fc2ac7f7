// Overriding the limits of a queue, and steering one of its groups, against a running service.

import { assertEquals, assertMatch } from "@std/assert";
import { type Entities, workflow } from "../../../../src/durable/mod.ts";
import { until } from "../../../support/patience.ts";
import { needs } from "../../../support/permissions.ts";
import { cinema, fails, HOSTILE, json, ok, openShop, type Shop } from "../support.ts";

needs("net", "read", "write");

const Mails = workflow("mail", (_tenant: string) => Promise.resolve());

function hostMails(shop: Shop): Entities {
  const entities = shop.entities as Entities;
  entities.host(Mails, { queue: { concurrency: 10, group: (tenant) => tenant } });
  return entities;
}

Deno.test("limit-queue sets, lifts and resets limits, and `cinema queues` shows their hosted values", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, hostMails(shop)];
  const limit = "limit-queue mail --concurrency 2 --rate 100/m";
  assertEquals(await ok(cinema(limit)), 'Changed the limits of the queue of "mail"\n');
  assertEquals(await json(cinema(`${limit} --json`)), [{ kind: "mail", outcome: "unchanged" }]);
  assertEquals((await entities.queue(Mails)).overrides, { concurrency: 2, rate: { count: 100, per: 60_000 } });
  assertMatch(await ok(cinema("queues")), /active +2 \(hosted: 10\) .* rate 100\/1m \(hosted: unlimited\)\n/);

  await ok(cinema("limit-queue mail --concurrency unlimited --rate hosted"));
  assertMatch(await ok(cinema("queues")), /unlimited \(hosted: 10\)/);
  assertMatch(await ok(cinema("queues mail")), /\nconcurrency +unlimited \(hosted: 10\)\nlimit +-\nrate +-\n/);
  const [{ overrides, hosted }] = await json(cinema("queues --json"));
  assertEquals([overrides, hosted], [{ concurrency: null }, { concurrency: 10 }]);

  await ok(cinema("limit-queue mail --concurrency hosted"));
  assertMatch(await ok(cinema("queues")), /LONGEST WAIT\nmail +active +10 /);
  await fails(cinema("limit-queue order --limit 1"), /host the kind with a queue/);
  await fails(cinema("queues order"), /No node hosts "order" with a queue/);
});

Deno.test("--group-limit is refused for a kind without groups, unless it already has such a limit", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  const entities = shop.entities as Entities;
  const Deployments = workflow("deployment", () => Promise.resolve());
  entities.host(Mails, { queue: { concurrency: 10 } });
  entities.host(Deployments, { queue: { groupLimit: 1 } });
  await fails(cinema("limit-queue mail --group-limit 1 --concurrency 2"), /has no groups.*queue\.group/);
  assertEquals((await entities.queue(Mails)).overrides, undefined);
  assertMatch(await ok(cinema("limit-queue mail --group-limit hosted")), /already had these limits/);
  for (const limit of ["unlimited", "2"]) await ok(cinema(`limit-queue deployment --group-limit ${limit}`));
  assertEquals((await entities.queue(Deployments)).groupLimit, 2);
});

Deno.test("--group pauses, limits and shows one group, while the others continue", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, hostMails(shop)];
  assertEquals(await ok(cinema("pause-queue mail --group acme")), 'Paused the group "acme" of "mail"\n');
  assertEquals(
    await ok(cinema("pause-queue mail --group acme --for 1h")),
    'The group "acme" of "mail" was already paused\n',
  );
  for (const tenant of ["acme", "other"]) await entities.at(Mails, tenant).start(tenant);
  await entities.at(Mails, "other").result();
  await until(async () => (await entities.queue(Mails)).waiting === 1);
  assertMatch(await ok(cinema("queues")), /1 group paused .* 1 +-\n/);
  await ok(cinema("limit-queue mail --group acme --group-limit 20 --group-rate 5/1.5s"));
  await ok(cinema(["pause-queue", "mail", "--group", HOSTILE, "--for", "1h"]));
  assertMatch(await ok(cinema(["pause-queue", "mail", "--group", HOSTILE, "--for", "2h"])), /^Paused/);
  assertMatch(await ok(cinema("queues mail")), /active, 2 groups paused[^]*\n"\\u001b.* paused until 20/);
  assertMatch(
    await ok(cinema("queues mail --group acme")),
    /OVERRIDES\nacme +paused +0 +0 +1 +group-limit 20, group-rate 5\/1500ms\n$/,
  );
  assertEquals(await ok(cinema("resume-queue mail")), 'The queue of "mail" was not paused\n');
  const resumed = await json(cinema("resume-queue mail --group acme --json"));
  assertEquals(resumed, [{ kind: "mail", group: "acme", outcome: "resumed" }]);
  await entities.at(Mails, "acme").result();
});

Deno.test("--group-concurrency overrides the limit of all groups or of one, and needs groups", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  const entities = hostMails(shop);
  await ok(cinema("limit-queue mail --group-concurrency 2"));
  await ok(cinema("limit-queue mail --group acme --group-concurrency unlimited"));
  const shown = await ok(cinema("queues mail"));
  assertMatch(shown, /\ngroup-concurrency +2 \(hosted: unlimited\)\n[^]*\nacme .* group-concurrency unlimited\n/);
  await ok(cinema("limit-queue mail --group-concurrency hosted"));
  assertEquals((await entities.queue(Mails)).groupConcurrency, undefined);
  entities.host(workflow("deployment", () => Promise.resolve()), { queue: {} });
  await fails(cinema("limit-queue deployment --group-concurrency 1"), /queue\.group/);
});

Deno.test("the commands for queues refuse an empty group and invalid limits", async () => {
  const cases: [string | string[], RegExp][] = [
    [["pause-queue", "mail", "--group", ""], /--group is empty/],
    ["queues --group acme", /without a kind/],
    ["limit-queue mail", /Name a limit/],
    ["limit-queue mail --concurrency 0", /use pause-queue/],
    ["limit-queue mail --limit 1.5", /whole number/],
    ["limit-queue mail --rate 100", /100\/1m/],
    ["limit-queue mail --rate 100/0s", /100\/1m/],
    ["limit-queue mail --group acme --concurrency 2", /with --group/],
    ["backfill-schedule report daily", /--since is missing/],
  ];
  for (const [args, error] of cases) await fails(cinema(args), error, 2);
});
