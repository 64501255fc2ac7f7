/**
 * The observer behind a reverse proxy that rewrites its path.
 * @module
 */

import { observer } from "@cinema/cinema/observer";
import { assertEquals } from "@std/assert";
import type { Check } from "./check.ts";

const TOKEN = "a-token-of-enough-length";
const LOOPBACK = { hostname: "127.0.0.1", port: 0, onListen: () => {} };

/** `outer` is the observer's path as the browser sees it, and `inner` as its server does. */
const PROXIES = [
  { what: "strips a prefix", outer: "/shop/ops/", inner: "/ops/" },
  { what: "strips the whole path", outer: "/ops/", inner: "/" },
  { what: "adds a prefix", outer: "/", inner: "/ops/" },
];

export const PROXY_CHECKS: readonly Check[] = PROXIES.map(({ what, outer, inner }) => ({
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
