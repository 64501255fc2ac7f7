import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { crawl } from "../../examples/crawler/crawler.ts";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";

needs("net");

const options = { hostname: "127.0.0.1", port: 0, onListen: () => {} };
const limits = { disallowed: [], requestsPerSecond: 500, concurrency: 4, timeoutMs: HANG_MS, retries: 1, pagesMax: 50 };

Deno.test("crawler/: links follow a redirect, stay on the first origin, and are skipped if malformed", async () => {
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
    ...limits,
  });
  assertEquals(pages.sort(), ["/", "/away", "/docs", "/docs/intro"]);
  assertEquals(broken, new Map());
});

Deno.test("crawler/: a site that redirects to another origin, as to HTTPS, is crawled whole", async () => {
  const next: Record<string, string> = { "/": "/a", "/a": "b", "/b": "/" };
  await using site = Deno.serve(options, ({ url }) => new Response(`<a href="${next[new URL(url).pathname]}">`));
  const target = `http://127.0.0.1:${site.addr.port}`;
  await using front = Deno.serve(options, ({ url }) => Response.redirect(target + new URL(url).pathname));
  await using system = new ActorSystem();
  const { pages } = await crawl(system, { start: `http://127.0.0.1:${front.addr.port}/`, ...limits });
  assertEquals(pages.sort(), ["/", "/a", "/b"]);
});
