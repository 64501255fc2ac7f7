import { assertEquals, assertLess, assertStringIncludes, assertThrows } from "@std/assert";
import { topic } from "../../../src/durable/mod.ts";
import type { Client } from "../../../src/web/browser/mod.ts";
import { type Gateway, gateway } from "../../../src/web/mod.ts";
import { collect } from "../topics/readers.ts";
import { openGateway, Site } from "./site.ts";

const News = topic<string | Date | Error | undefined>("news");

async function open(): Promise<Site> {
  const site = new Site();
  await site.start("a", {
    kinds: ({ expose }) => ({
      news: expose(News, { allow: (_, key) => key === "a", subscribe: true }),
      quiet: expose(News, { allow: () => true }),
    }),
  }, () => {});
  return site;
}

Deno.test("a page reads a topic, and gets a reset after a lost connection", async () => {
  await using site = await open();
  const page = site.page("ada");
  const seen = collect(page.at("news", "a").subscribe());
  await site.clock.advance(1_000);
  for (const value of ["one", new Date(2), undefined]) site.entities.publish(News, "a", value);
  await site.clock.advance(1_000);
  page.wires.at(-1)!.cut();
  await site.clock.advance(5_000);
  site.entities.publish(News, "a", "two");
  await site.clock.advance(1_000);
  assertEquals(seen, ["reset", "one", new Date(2), undefined, "reset", "two"]);
});

Deno.test("a page reads a topic only where that is exposed and allowed, gets no errors, and cannot publish", async () => {
  await using site = await open();
  const page = site.page("ada");
  const reader = (name: string, key: string) => page.at(name, key).subscribe().getReader();
  assertStringIncludes((await site.error(reader("news", "b").read())).message, "not allowed");
  assertStringIncludes((await site.error(reader("quiet", "a").read())).message, "not listed");
  assertStringIncludes((await site.error(page.at("news", "a").send({ type: "publish" }))).message, "not listed");
  const allowed = reader("news", "a");
  await site.run(allowed.read());
  site.entities.publish(News, "a", new Error("Secret"));
  assertEquals((await site.error(allowed.read())).message.includes("Secret"), false);
  const exposeMore = () =>
    openGateway(site.entities, { kinds: ({ expose }) => ({ news: expose(News, { allow: () => true, send: {} }) }) });
  assertThrows(exposeMore, TypeError, "send");
});

Deno.test("a page that does not read a topic gets a reset in place of its backlog", async () => {
  await using site = await open();
  const stream = site.page("ada").at("news", "a").subscribe();
  await site.run(stream.ready);
  for (let n = 0; n < 12_000; n++) site.entities.publish(News, "a", "x");
  const seen = collect(stream);
  await site.clock.advance(5_000);
  assertEquals(seen.filter((item) => item === "reset").length, 2);
  assertLess(seen.length, 3_000);
});

Deno.test("plain HTTP gets a topic as server-sent events", async () => {
  await using site = await open();
  const { body } = await site.http("GET", "news/a?subscribe");
  site.entities.publish(News, "a", "one");
  let text = "";
  for await (const bytes of body!) {
    text += new TextDecoder().decode(bytes);
    if (text.includes("value")) break;
  }
  assertStringIncludes(text, 'data: {"kind":"reset"}\n\ndata: {"kind":"value","value":"one"}\n\n');
});

Deno.test("the client knows the type of a topic's values", async () => {
  await using site = await open();
  await using api = gateway(site.entities, {
    origins: [],
    authenticate: () => ({ id: "ada" }),
    kinds: ({ expose }) => ({ scores: expose(topic<number>("scores"), { allow: () => true, subscribe: true }) }),
  });
  type Kinds = typeof api extends Gateway<infer A> ? A : never;
  const scoresOf = (client: Client<Kinds>) => client.at("scores", "a").subscribe();
  const isTyped: ReturnType<typeof scoresOf> extends ReadableStream<{ kind: string; value?: number }> ? true : false =
    true;
  assertEquals(isTyped, true);
});
