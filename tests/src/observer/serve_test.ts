// The observer with a server of its own.

import { get } from "node:http";
import process from "node:process";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { serveObserver } from "../../../src/observer/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { needs } from "../../support/permissions.ts";
import { cinema, fails, hostShop, ok, Orders, tempFolder, TOKEN } from "../cli/support.ts";

needs("net", "read", "write");

async function serve(...args: Parameters<typeof serveObserver>) {
  const { write } = process.stderr;
  let printed = "";
  process.stderr.write = (text) => Boolean(printed += text);
  const served = await serveObserver(...args).finally(() => process.stderr.write = write);
  const { origin, port, searchParams } = new URL(served.url);
  return { ...served, printed, origin, port: +port, headers: { authorization: `Bearer ${searchParams.get("token")}` } };
}

Deno.test("the observer's server prints a URL that the CLI can use, and closes with its Entities", async () => {
  await using entities = await Entities.open();
  hostShop(entities);
  await entities.at(Orders, "1").start({ does: "wait", echo: "tea" });
  await using served = await serve(entities);
  const { url, origin, headers } = served;
  assertEquals(served.printed, `Observer: ${url}\n`);
  assertMatch(await ok(cinema(`show order 1 --service ${url}`)), /tea/);
  await ok(cinema(`cancel order 1 --service ${url.replace("?", "index.html?")}`));
  await fails(cinema(`start order 2 --service ${url}`), /admin/);
  const events = await fetch(`${origin}/events`, { headers });
  await entities.close();
  assertMatch(await events.text(), /event: end/);
  await assertRejects(() => Deno.connect({ hostname: "127.0.0.1", port: served.port }));
});

Deno.test("closing Entities releases all resources of the observer's server", async () => {
  await using entities = await Entities.open();
  const { origin, headers } = await serve(entities);
  await (await fetch(`${origin}/state`, { headers })).json();
});

Deno.test("the observer's server refuses a request without the token, for another host, or from another origin", async () => {
  await using system = new ActorSystem();
  await using served = await serve(system);
  const status = (route: string, headers: Record<string, string>, method = "GET") =>
    new Promise((resolve) => {
      get(`${served.origin}/${route}`, { method, headers, agent: false }, (got) => resolve(got.resume().statusCode));
    });
  assertEquals(await status("state", served.headers), 200);
  assertEquals(await status("state", {}), 401);
  assertEquals(await status("state", { ...served.headers, host: "other.example" }), 403);
  assertEquals(await status("repair.json", { ...served.headers, origin: "http://other.example" }, "POST"), 403);
  await assertRejects(() => serve(system, { port: served.port }), Error, "Cannot serve the observer on 127.0.0.1:");
  await assertRejects(() => serve(system, { hostname: "localhost" } as never), TypeError, "hostname");
  await system.shutdown();
  await assertRejects(() => Deno.connect({ hostname: "127.0.0.1", port: served.port }));
});

Deno.test("with a fixed port and token, the observer's URL survives a hot reload and omits the token", async () => {
  await using folder = await tempFolder();
  const old = await Entities.open(`${folder.path}/shop.db`);
  await using first = await serve(old, { token: TOKEN });
  await using entities = await Entities.open(`${folder.path}/shop.db`);
  await using second = await serve(entities, { token: TOKEN, port: first.port });
  await old.close();
  assertEquals(second.printed, `Observer: ${first.origin}/\n`);
  await ok(cinema(`list --service ${first.url}`));
});
