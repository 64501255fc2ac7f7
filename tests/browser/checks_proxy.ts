/**
 * The observer behind a reverse proxy that rewrites its path, or ends TLS.
 * @module
 */

import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { assertEquals } from "@std/assert";
import { Authority } from "../support/certificates.ts";
import type { Check } from "./check.ts";
import { press } from "./operator_page.ts";

const TOKEN = "a-token-of-enough-length";
const LOOPBACK = { hostname: "127.0.0.1", port: 0, onListen: () => {} };

/** `outer` is the observer's path as the browser sees it, and `inner` as its server does. */
const PROXIES = [
  { what: "strips a prefix", outer: "/shop/ops/", inner: "/ops/" },
  { what: "strips the whole path", outer: "/ops/", inner: "/" },
  { what: "adds a prefix", outer: "/", inner: "/ops/" },
];

const PATH_CHECKS: readonly Check[] = PROXIES.map(({ what, outer, inner }) => ({
  name: `proxy: the form and a link sign in through a proxy that ${what}`,
  async run({ page, system }) {
    using handler = observer(system, { token: TOKEN });
    await using service = Deno.serve(LOOPBACK, handler);
    await using proxy = Deno.serve(LOOPBACK, ({ url, headers }) => {
      const { pathname, search } = new URL(url);
      if (!pathname.startsWith(outer)) return new Response(null, { status: 404 });
      const target = `http://127.0.0.1:${service.addr.port}${inner}${pathname.slice(outer.length)}${search}`;
      return fetch(target, { headers, redirect: "manual" });
    });
    const origin = `http://127.0.0.1:${proxy.addr.port}`;
    const context = page.context();
    await using tab = await context.newPage();
    const live = tab.locator("#connection-text", { hasText: "Live" });

    await tab.goto(origin + outer);
    await tab.getByLabel("token").fill(TOKEN);
    await tab.keyboard.press("Enter");
    await live.waitFor();

    await context.clearCookies();
    await tab.goto(`${origin}${outer}?token=${TOKEN}`);
    await live.waitFor();
    assertEquals(tab.url(), origin + outer);
    // The rest of the site gets the cookie only if the observer is at its root.
    assertEquals((await context.cookies(`${origin}/shop/cart`)).length, outer === "/" ? 1 : 0);
  },
}));

const Orders = workflow<void, void, { type: "paid" }>("order");

const TLS_CHECK: Check = {
  name: "proxy: behind TLS and another path, the cookie is secure, and a bulk repair reports its end",
  // The browser does not know the test's authority.
  context: { ignoreHTTPSErrors: true },
  async run({ page, system }) {
    await using entities = await Entities.open(system, { store: new MemoryStore() });
    entities.host(Orders, async (_, { receive }) => void await receive("paid"));
    for (const key of ["1", "2", "3"]) await entities.at(Orders, key).start();
    using handler = observer(system, { token: TOKEN, control: true });
    await using service = Deno.serve(LOOPBACK, handler);
    const certificate = await (await Authority.create("Test")).issue("proxy");
    // Like nginx by default, it sends the service's own host name, which differs from the browser's `Origin`.
    await using proxy = Deno.serve({ ...LOOPBACK, ...certificate }, ({ url, method, headers, body }) => {
      const { pathname, search } = new URL(url);
      const target = `http://127.0.0.1:${service.addr.port}${pathname.replace(/^\/ops/, "")}${search}`;
      const forwarded = { ...Object.fromEntries(headers), "x-forwarded-proto": "https" };
      return fetch(target, { method, headers: forwarded, body, redirect: "manual" });
    });
    // Disposing of the observer ends its event stream, for which the servers would wait.
    using _ending = handler;
    await using tab = await page.context().newPage();

    await tab.goto(`https://127.0.0.1:${proxy.addr.port}/ops/?token=${TOKEN}#/workflows?status=running`);
    await press(tab, "Cancel all");
    await press(tab.getByRole("dialog"), "Cancel 3 workflows");
    await tab.getByText("Finished: 3 cancelled").waitFor();
    assertEquals(await entities.count(Orders, { status: "undone" }), 3);
    const cookies = await page.context().cookies();
    assertEquals(cookies.map(({ secure, path }) => ({ secure, path })), [{ secure: true, path: "/ops" }]);
  },
};

export const PROXY_CHECKS: readonly Check[] = [...PATH_CHECKS, TLS_CHECK];
