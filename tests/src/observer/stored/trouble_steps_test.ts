// Troubles are grouped and filtered by step, and their errors are counted without addresses and ids.

import { assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { withoutIds } from "../../../../src/base/data/error_cause.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { observer } from "../../../../src/observer/mod.ts";
import type { TroubleGroup } from "../../../../src/observer/stored/documents.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { client, TOKEN } from "../client.ts";
import { service } from "./two_replicas.ts";

const DAY = 86_400_000;

/** Its input has the error of each step. The steps run in parallel. */
const Orders = workflow("order", async (errors: Record<string, string>, { map, step }) => {
  const run = (name: string) => step(name, () => Promise.reject(new Error(errors[name])), { backoff: () => DAY });
  await map(Object.keys(errors), run);
});

async function troubled(orders: readonly Record<string, string>[]) {
  const all = await service((worker) => worker.host(Orders));
  await all.settle(Promise.all(orders.map((errors, key) => all.entities.at(Orders, `${key}`).start(errors))));
  const { groups }: { groups: TroubleGroup[] } = await all.read("troubles.json");
  return { ...all, groups, rows: groups.map(({ count, name, error }) => `${count} ${name}: ${error}`).sort() };
}

Deno.test("troubles have a row for each step of a cause, whose filter selects as many as it counts", async () => {
  const orders = [{ charge: "down" }, { notify: "down", charge: "declined" }, { notify: "down", charge: "down" }];
  const { rows, groups, read } = await troubled(orders as Record<string, string>[]);
  assertEquals(rows, ["1 charge: declined", "2 charge: down", "2 notify: down"]);
  for (const { cause, name, count } of groups) {
    assertEquals((await read(`count.json?kind=order&cause=${cause}&step=${name}`)).count, count);
  }
  const { steps } = await read("count.json?kind=order&isFailing=true&details=true");
  assertEquals(steps, [{ step: "charge", count: 3 }, { step: "notify", count: 2 }]);
});

Deno.test("failed lookups of twelve hosts are one row, whose errors still name each host", async () => {
  const { groups } = await troubled(
    [..."abcdefghijkl"].map((name) => ({ mail: `getaddrinfo ENOTFOUND ${name}.example` })),
  );
  assertEquals(groups.map(({ count, distinctErrors }) => ({ count, distinctErrors })), [{
    count: 12,
    distinctErrors: 12,
  }]);
});

Deno.test("a cause with more than three steps is one row that names no step, and counts each workflow once", async () => {
  const { rows } = await troubled([{ a: "down", b: "down" }, { c: "down" }, { d: "down" }] as Record<string, string>[]);
  assertEquals(rows, ["3 undefined: down"]);
});

Deno.test("errors that differ in an address are counted together, and long ones that differ at the end are not", async () => {
  const long = "Dear customer, ".repeat(80);
  const errors = [
    "SMTP 451 for a@x.test",
    "SMTP 451 for b@x.test",
    "SMTP 550 for c@x.test",
    `${long}quota`,
    `${long}spam`,
  ];
  const { groups, read, post } = await troubled(errors.map((send) => ({ send })));
  const counted = groups.flatMap((group) => group.errors!);
  const endings = counted.map(({ count, error }) => `${count} ${error.replace(/^Dear.* /, "")}`);
  assertEquals(endings.sort(), ["1 SMTP 550 for c@x.test", "1 quota", "1 spam", "2 SMTP 451 for …"]);
  for (const { errorId } of counted) {
    const { count, seenAt } = await read(`count.json?kind=order&errorId=${errorId}`);
    assertEquals(
      (await post({ action: "terminate", kind: "order", filter: { errorId }, count, seenAt })).body.changed,
      count,
    );
  }
});

Deno.test("troubles.json says how old its failures are while a long search is not repeated", async () => {
  const Mails = workflow(
    "mail",
    (_: void, { step }) => step("send", () => Promise.reject(new Error("503")), { tries: 1 }),
  );
  const clock = new ManualClock(Date.now());
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Mails);
  await Promise.all(Array.from({ length: 500 }, (_, key) => entities.at(Mails, `${key}`).start()));
  await clock.advance(1_000);
  using page = observer(system, { clock, token: TOKEN, data: true });
  const { read } = client(page, (promise) => promise);
  assertEquals((await read("troubles.json")).failuresAgeMs, 0);
  await clock.advance(1_500);
  assertEquals((await read("troubles.json")).failuresAgeMs, 1_500);
});

Deno.test("withoutIds() masks addresses, ids and times, and keeps what may be a code", () => {
  assertEquals(
    withoutIds("Order 1234 of cus_8f3a (r-17) at 10.0.0.7:5432 on 2026-12-25T09:30:00.008Z for ada@shop.test."),
    "Order … of … (…) at … on … for ….",
  );
  const codes = "SMTP 451 4.7.1, ORA-00942, E11000, error 21211, code: 1006.";
  assertEquals(withoutIds(codes), codes);
});

Deno.test("list() finds the step of a failing undo, a held undo and a failure, and none for a hold by code", async () => {
  const Jobs = workflow("job", async (how: string, { step }) => {
    const failure = how === "held" ? new Rejection("Refused") : new Error("503");
    await step("charge", () => {}, { undo: () => how === "failed" ? undefined : Promise.reject(failure) });
    if (how === "bug") throw new TypeError("A bug");
    await step("ship\0", () => Promise.reject(new Error("No stock")), { tries: 1 });
  });
  const { sim, read, post, settle, entities } = await service((worker) => worker.host(Jobs));
  for (const how of ["undo", "held", "failed", "bug"]) await settle(entities.at(Jobs, how).start(how));
  for (const [step, key] of Object.entries({ "undo charge": "undo", "charge": "held", "ship\0": "failed" })) {
    const rows = await sim.run(Array.fromAsync(entities.list(Jobs, { step })));
    assertEquals(rows.map((row) => [row.key, row.stepErrors]), [[key, [{ step, error: rows[0]!.error! }]]]);
  }
  const { groups }: { groups: TroubleGroup[] } = await read("troubles.json");
  assertEquals(groups.find(({ some }) => some[0]!.key === "bug")!.name, undefined);
  const skipped = await post({ action: "skip", kind: "job", key: "bug", step: "charge", isVoid: true });
  assertEquals(skipped.body.error.includes("it is not held at a step"), true);
});
