import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { crawl } from "../../examples/crawler/crawler.ts";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";

needs("net");

Deno.test("crawler/: links follow a redirect, stay on the first origin, and are skipped if malformed", async () => {
  const options = { hostname: "127.0.0.1", port: 0, onListen: () => {} };
  await using other = Deno.serve(options, () => new Response('<a href="/foreign">'));
  const redirects: Record<string, string> = { "/docs": "/docs/", "/away": `http://127.0.0.1:${other.addr.port}/` };
  const links: Record<string, string[]> = {
    "/": ["/docs", "http://", "/away"],
    "/docs/": ["intro"],
    "/docs/intro": [],
  };
  await using site = Deno.serve(options, ({ url }) => {
    const path = new URL(url).pathname;
    if (redirects[path]) return Response.redirect(new URL(redirects[path], url));
    return new Response(links[path]?.map((to) => `<a href="${to}">`).join(""), { status: links[path] ? 200 : 404 });
  });
  await using system = new ActorSystem();
  const { pages, broken } = await crawl(system, {
    start: `http://127.0.0.1:${site.addr.port}/`,
    disallowed: [],
    requestsPerSecond: 500,
    concurrency: 4,
    timeoutMs: HANG_MS,
    retries: 1,
    pagesMax: 50,
  });
  assertEquals(pages.sort(), ["/", "/away", "/docs", "/docs/intro"]);
  assertEquals(broken, new Map());
});
