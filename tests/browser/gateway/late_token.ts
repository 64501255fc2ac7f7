/**
 * A page follows a room while its token expires, and its token function has the next one only after two refusals.
 * @module
 */

import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { gateway } from "@cinema/cinema/web";
import { assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import { bundle } from "../bundle.ts";
import { upgradeOnDeno } from "../../support/deno_upgrade.ts";

const TOKEN_LIFETIME_MS = 2_000;

/** The token "old" serves for the first login, and for two attempts after its expiry. */
const SCRIPT = `
  import { connect, httpTransport } from "@cinema/cinema/client";
  const transport = location.search === "?http" ? httpTransport : undefined;
  let logins = 0;
  const client = connect("/api", async () => ++logins <= 3 ? "old" : "new", { transport });
  const show = (text) => document.body.append(text + ";");
  client.at("room", "lobby").follow()
    .pipeTo(new WritableStream({ write: ({ event }) => event && show(event.text) }))
    .catch(({ outcome }) => show(outcome));
`;

class Lines {
  said(_: { text: string }): void {}
}
class Room extends DurableMethodActor<Lines> {
  say({ text }: { text: string }): void {
    this.persist({ type: "said", text });
  }
}
const Rooms = entity<Room>("room");

/** The room gets an event at each login attempt, and the page must show each of them once. */
export async function followThroughLateToken(page: Page, transport: "socket" | "http"): Promise<void> {
  await using entities = await Entities.open();
  entities.host(Rooms, () => new Room(new Lines()));
  const html = `<body></body><script type="module" src="/page.js"></script>`;
  const script = await bundle(SCRIPT);
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request): Promise<Response> | Response => {
      const { pathname } = new URL(request.url);
      if (pathname === "/api") return api.fetch(request, upgradeOnDeno);
      if (pathname === "/page.js") return new Response(script, { headers: { "content-type": "text/javascript" } });
      return new Response(html, { headers: { "content-type": "text/html" } });
    },
  );
  const origin = `http://127.0.0.1:${server.addr.port}`;
  let expiresAt: number | undefined;
  await using api = gateway(entities, {
    origins: [origin],
    async authenticate(token) {
      await entities.at(Rooms, "lobby").send({ type: "say", text: token! });
      if (token === "new") return { id: "ada" };
      if (expiresAt !== undefined) return undefined;
      expiresAt = Date.now() + TOKEN_LIFETIME_MS;
      return { id: "ada", expiresAt };
    },
    kinds: ({ expose }) => ({ room: expose(Rooms, { allow: () => true, follow: { state: Lines, events: ["said"] } }) }),
  });
  await using tab = await page.context().newPage();
  await tab.goto(`${origin}/?${transport}`);
  assertEquals(await tab.locator("body", { hasText: /new|refused/ }).textContent(), "old;old;old;new;");
}
