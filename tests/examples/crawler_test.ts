import { assertEquals, assertMatch } from "@std/assert";
import { Entities } from "@cinema/cinema/keyed";
import { crawl, hostCrawler } from "../../examples/crawler/crawler.ts";
import { fetchPage } from "../../examples/crawler/page.ts";
import { isLong } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { posixTest } from "../support/posix.ts";
import { runProgram } from "../support/program.ts";
import { commandOf } from "./pages.ts";

needs("net", "read", "run");

const options = { hostname: "127.0.0.1", port: 0, onListen: () => {} };

Deno.test("crawler/: redirects and links are followed once, within the hosts, and bad ones end no crawl", async () => {
  const requests: string[] = [];
  await using other = Deno.serve(options, ({ url }) => new Response(`${requests.push(url)}`));
  const redirects: Record<string, string> = { "/docs": "/docs/", "/away": `http://127.0.0.1:${other.addr.port}/` };
  const links: Record<string, string[]> = {
    "/": ["/docs", "/docs/", "http://", "mailto:ada@example.com", "/away", "/missing", "/text"],
    "/docs/": ["intro?a=1&amp;b=2", "/#top"],
    "/docs/intro?a=1&b=2": [],
  };
  await using site = Deno.serve(options, ({ url }) => {
    const path = url.slice(new URL(url).origin.length);
    requests.push(path);
    if (redirects[path]) return Response.redirect(new URL(redirects[path], url));
    if (path === "/text") return new Response('<a href="/not-a-link">');
    const html = links[path]?.map((to) => `<a href="${to}">`).join("");
    return new Response(html, { status: links[path] ? 200 : 404, headers: { "content-type": "text/html" } });
  });
  const origin = `http://127.0.0.1:${site.addr.port}`;
  await using entities = await Entities.open();
  hostCrawler(entities, (url, signal) => url.endsWith("/down") ? Promise.reject("down") : fetchPage(url, signal));

  const { pages } = await crawl(entities, [origin, `${origin}/down`]);
  const served = {
    "/": 200,
    "/away": 302,
    "/docs": 302,
    "/docs/": 200,
    "/docs/intro?a=1&b=2": 200,
    "/missing": 404,
    "/text": 200,
  };
  const statuses = Object.fromEntries(pages.entries().map(([url, status]) => [url.slice(origin.length), status]));
  assertEquals(statuses, { ...served, "/down": "down" });
  assertEquals(requests.sort(), Object.keys(served));
});

if (isLong) {
  posixTest("crawler/demo.ts fetches each page once through its deployment", "signals", async () => {
    const { code, stdout, stderr } = await runProgram(...await commandOf("crawler/demo.ts"));
    assertEquals({ code, stderr }, { code: 0, stderr: "" });
    assertMatch(stdout, /ended with (\d+) pages\.\nThe sites served \1 pages\. Fetched twice: 0\. Never fetched: 0\./);
  });
}
