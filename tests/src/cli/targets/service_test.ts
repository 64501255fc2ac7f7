// `--service`, against a real observer.

import { assert, assertEquals, assertMatch } from "@std/assert";
import stringWidth from "string-width";
import { Interruption } from "../../../../src/cli/errors.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { needs } from "../../../support/permissions.ts";
import {
  Accounts,
  assertReads,
  cinema,
  fails,
  fillShop,
  json,
  ok,
  openShop,
  Orders,
  serve,
  TOKEN,
} from "../support.ts";

needs("net");

Deno.test("`cinema list` and `show` read a running service and fit the terminal width", async () => {
  await using shop = await openShop();
  await fillShop(shop.entities);
  await assertReads(shop.cinema);
  for (const line of (await ok(shop.cinema("list order", { columns: 80 }))).split("\n")) {
    assert(stringWidth(line) <= 80, line);
  }
});

Deno.test("`cinema start`, `send`, `cancel` and `retry` act on a running service and support --wait", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  assertEquals(await ok(cinema("start order 1 - --wait", { stdin: '\ufeff{"echo":{"a":"é"}}\n' })), '{ a: "é" }\n');
  assertEquals(await json(cinema('start order 1 {"echo":2} --wait --json')), [
    { kind: "order", key: "1", outcome: "exists", status: "done", result: { a: "é" } },
  ]);
  await fails(cinema('start order 2 {"does":"refuse"} --wait'), /"order\/2" was undone: Out of stock/);
  await fails(cinema("start account ada"), /kind of actor/);

  assertEquals(await ok(cinema('start order 3 {"does":"wait"}')), 'Started "order/3"\n');
  assertEquals(await ok(cinema('send order 3 {"type":"paid","by":"ada"} --wait')), '"ada"\n');
  await fails(cinema('send order 9 {"type":"paid"}'), /has not/);
  for (const _ of [1, 2]) {
    assertMatch(await ok(cinema('send account ada {"type":"deposit","cents":5} --idempotency-key k')), /Reply +5\n/);
  }
  assertEquals(await shop.entities.at(Accounts, "ada").send({ type: "deposit", cents: 0 }), 5);
  await fails(cinema('send account ada {"type":"deposit","cents":-1}'), /must be positive/);

  await ok(cinema('start order 4 {"does":"wait"}'));
  assertEquals((await json(cinema("cancel order 4 --reason Mistake --wait --json")))[0].error, "Mistake");
  await fails(cinema("cancel order 4"), /has ended/);

  const stop = new AbortController();
  const onError = (text: string) => text.includes("is held") && stop.abort(new Interruption("SIGINT"));
  const held = cinema('start order 5 {"does":"hold","echo":5} --wait', { signal: stop.signal, onError });
  await fails(held, /Only the wait has ended: "order\/5" continues/, 130);
  shop.bug.isFixed = true;
  assertEquals(await ok(cinema("retry order 5 --wait")), "5\n");
  await fails(cinema('start order 6 {"does":"wait"} --wait --timeout 50ms'), /Timed out after 50ms/);
});

Deno.test("--json prints complete values and histories even though the observer paginates them", async () => {
  await using shop = await openShop();
  const list = Array.from({ length: 30 }, (_, i) => ({ i, text: "😀".repeat(600) }));
  const echo = { text: "é".repeat(45_000), list, ...Object.fromEntries(list.map(({ i, text }) => [`f${i}`, text])) };
  const stdin = JSON.stringify({ echo });
  assertEquals((await json(shop.cinema("start order 1 - --wait --json", { stdin })))[0].result, echo);
  assertMatch(await ok(shop.cinema("show order 1")), /… \d+ more characters/);

  await shop.entities.at(Orders, "2").start({ does: "loop", echo: echo.text });
  await shop.entities.at(Orders, "2").result();
  const [{ entries, input }] = await json(shop.cinema("show order 2 --json"));
  assertEquals(entries.map(({ index }: { index: number }) => index), Array.from({ length: 1_102 }, (_, i) => i));
  assertEquals([input.echo, entries.at(-1).result], [echo.text, echo.text]);
});

Deno.test("--wait survives a service outage, and a mutating request is never retried", async () => {
  await using shop = await openShop();
  let [outages, posts, losesPosts] = [2, 0, false];
  await using proxy = serve(async (request, info) => {
    const response = await shop.page(request, info);
    const isLost = request.method === "POST"
      ? ++posts && losesPosts
      : request.url.includes("workflow.") && outages-- > 0;
    return isLost ? new Response("Bad gateway", { status: 502 }) : response;
  });
  assertEquals(await ok(shop.cinema(`start order 1 {"echo":1} --wait --service ${proxy.url}`)), "1\n");
  losesPosts = true;
  await fails(shop.cinema(`start order 2 --service ${proxy.url}`), /status 502.*may or may not have been stored/);
  assertEquals(posts, 2);
});

Deno.test("a command whose answer is lost sends one request, and says how to check its outcome", async () => {
  await using shop = await openShop();
  await shop.entities.schedule(Orders, "yearly").set({ cron: "0 0 1 1 *", input: {}, busy: "allow" });
  const losses = [() => new Response("<html>", { status: 524 }), () => new Response("")];
  for (const [round, lose] of losses.entries()) {
    let posts = 0;
    await using proxy = serve(async (request, info) => {
      const response = await shop.page(request, info);
      if (request.method !== "POST") return response;
      posts++;
      await response.text();
      return lose();
    });
    const run = (line: string) => shop.cinema(`${line} --service ${proxy.url}`);
    await fails(run("trigger-schedule order yearly"), /may or may not have been stored: check with "cinema list"/);
    await shop.entities.at(Orders, `${round}`).start({ does: "wait" });
    await fails(run("pause order --status running --yes"), /may have reached the others too.* is a new repair/);
    assertEquals(posts, 2);
  }
});

Deno.test("the CLI explains a wrong token, URL or observer option without printing the token", async () => {
  await using shop = await openShop(undefined, { control: true });
  await fails(cinema(`list --service ${shop.url}`), /needs a token: set CINEMA_TOKEN/);
  await fails(shop.cinema("list", { env: { CINEMA_TOKEN: "wrong" } }), /has refused the token/);
  await ok(cinema(`list --service ${shop.url}/?token=${TOKEN}#/workflows`));
  for (const args of ["start order 1", 'send order 1 {"type":"paid"}', "backup -"]) {
    await fails(shop.cinema(args), /option admin: true/);
  }
  await shop.entities.at(Orders, "1").start({});
  assertMatch((await shop.cinema("show order 1")).err, /does not have data: true/);

  let answer = (request: Request) => Response.json({ error: request.headers.get("authorization") }, { status: 400 });
  const other = serve((request) => answer(request));
  const list = () => shop.cinema(`list --service ${other.url}`);
  await fails(list(), /^cinema: Bearer \*\*\*\n$/);
  answer = () => new Response("<html>");
  await fails(list(), /is not an observer/);
  answer = () => Response.redirect(`${shop.url}/kinds.json`);
  await fails(list(), /redirects are not followed/);
  await other.shutdown();
  await fails(list(), /request to http:\/\/127.0.0.1:\d+\/observer\/ failed: .*refused/i);
});

Deno.test("`cinema cancel --wait` reports a failing undo, and says if the workflow is terminated meanwhile", async () => {
  await using shop = await openShop();
  const charged = Promise.withResolvers<void>();
  const Payments = workflow("payment", async (_: void, { step, sleep }) => {
    await step("charge", () => 900, { undo: () => Promise.reject(new Error("503")) });
    charged.resolve();
    await sleep(1e9);
  });
  shop.entities.host(Payments);
  const payment = shop.entities.at(Payments, "1");
  await payment.start();
  await charged.promise;
  const failing = Promise.withResolvers<void>();
  const waiting = shop.cinema("cancel payment 1 --wait", {
    onError: (text) => text.includes("503") && failing.resolve(),
  });
  await failing.promise;
  await payment.terminate();
  const { code, err } = await waiting;
  assertMatch(err, /"charge" has failed.*503.*its undo.*was terminated, so no further step was undone/s);
  assertEquals(code, 0);
});
