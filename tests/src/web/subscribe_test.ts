import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { streamStore } from "../../../src/web/browser/mod.ts";
import { Boards, hostBoards, read, show } from "../durable/feed/boards.ts";
import { Site } from "./site.ts";

async function open(): Promise<Site> {
  const site = new Site();
  await site.start("a", {
    kinds: ({ expose }) => ({
      board: expose(Boards, { allow: (_, key) => key === "a", subscribe: true }),
      quiet: expose(Boards, { allow: () => true }),
    }),
  }, hostBoards);
  return site;
}

Deno.test("subscribe() and its stream store get published values, and reset after a lost connection", async () => {
  await using site = await open();
  const page = site.page("ada");
  const seen = read(page.at("board", "a").subscribe());
  const store = streamStore(() => page.at("board", "a").subscribe<number>(), (sum, { value }) => sum + value, 0);
  const sum = Promise.withResolvers<void>();
  using _ = { [Symbol.dispose]: store.subscribe(({ value }) => value === 7 && sum.resolve()) };
  await site.clock.advance(1_000);
  await site.run(show(site.entities, 1, new Date(2)));
  page.wires.at(-1)!.cut();
  await site.clock.advance(5_000);
  await site.run(show(site.entities, 3, 4));
  await sum.promise;
  assertEquals(seen, ["reset", 1, new Date(2), "reset", 3, 4]);
});

Deno.test("subscribe() works only where it is exposed and allowed, and leaks no server errors", async () => {
  await using site = await open();
  const page = site.page("ada");
  const reader = (kind: string, key: string) => page.at(kind, key).subscribe().getReader();
  assertStringIncludes((await site.error(reader("board", "b").read())).message, "not allowed");
  assertStringIncludes((await site.error(reader("quiet", "a").read())).message, "not listed");
  const allowed = reader("board", "a");
  await site.run(allowed.read());
  await site.run(show(site.entities, new Error("Secret")));
  assertEquals((await site.error(allowed.read())).message.includes("Secret"), false);
  assertEquals(site.reports.length, 1);
});

Deno.test("a page that does not read gets a reset in place of its backlog", async () => {
  await using site = await open();
  const stream = site.page("ada").at("board", "a").subscribe();
  await site.run(stream.ready);
  for (let turn = 0; turn < 10; turn++) await site.run(show(site.entities, ...Array(200).fill("x".repeat(1_000))));
  await site.run(show(site.entities, "last"));
  const seen = read(stream);
  await site.clock.advance(5_000);
  assertEquals(seen.filter((item) => `${item}`.length < 10), ["reset", "reset", "last"]);
  assertLess(seen.length, 1_000);
});

Deno.test("plain HTTP gets published values as server-sent events", async () => {
  await using site = await open();
  const { body } = await site.http("GET", "board/a?subscribe");
  await site.clock.advance(1_000);
  await site.run(show(site.entities, 7));
  let text = "";
  for await (const bytes of body!) if ((text += new TextDecoder().decode(bytes)).includes("value")) break;
  assertStringIncludes(text, 'data: {"kind":"reset"}\n\ndata: {"kind":"value","value":7}\n\n');
});
