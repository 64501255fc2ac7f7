/**
 * A visitor follows a link out of a room, and comes back with the Back button.
 * @module
 */

import { type DurableContextOf, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { gateway, type PresenceNotice } from "@cinema/cinema/web";
import { assertEquals } from "@std/assert";
import { chromium } from "playwright-core";
import { bundle } from "../bundle.ts";
import { chromiumArgs, findChromium } from "../chromium.ts";
import { PATIENCE_MS } from "../world.ts";
import { upgradeOnDeno } from "../../support/deno_upgrade.ts";

/** It knocks whenever its subscription begins, and tells the room when it hears the knock. */
const SCRIPT = `
  import { ask, connect, httpTransport } from "@cinema/cinema/client";
  const transport = location.search === "?http" ? httpTransport : undefined;
  const client = connect("/api", "ada", { transport });
  const room = client.at("room", "lobby");
  const each = (stream, write) => stream.pipeTo(new WritableStream({ write }));
  each(room.presence(), () => {});
  each(room.subscribe(), ({ kind }) => kind === "reset" ? ask(room).knock() : ask(room).heard());
  addEventListener("pageshow", ({ persisted }) => persisted && ask(room).restored());
  // Over HTTP, a call needs a request of its own, for which it is too late.
  globalThis.addLastCalls = () => {
    if (transport) return;
    addEventListener("pagehide", () => ask(room).goodbye());
    // Each call goes to a room of its own, because a second one would wait for the answer to the first.
    for (const [key, target] of Object.entries({ document, window })) {
      target.addEventListener("visibilitychange", () => document.hidden && ask(client.at("room", key)).goodbye());
    }
  };
`;

class Room extends DurableMethodActor<object> {
  readonly #note: (text: string) => void;

  constructor(note: (text: string) => void) {
    super({});
    this.#note = note;
  }
  present({ values }: PresenceNotice<string>): void {
    this.#note(`[${values}]`);
  }
  knock(_: object, ctx: DurableContextOf<Room>): void {
    ctx.publish("knock");
  }
  heard(): void {
    this.#note("heard");
  }
  restored(): void {
    this.#note("restored");
  }
  goodbye(): void {
    this.#note("goodbye");
  }
}
const Rooms = entity<Room>("room");

/** Leaves and returns in a browser that keeps pages for its Back button, and says how long the leaving took. */
export async function leaveAndReturn(transport: "socket" | "http"): Promise<string> {
  const notes: string[] = [];
  await using entities = await Entities.open();
  entities.host(Rooms, () => new Room((text) => notes.push(text)));
  const script = await bundle(SCRIPT);
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request): Promise<Response> | Response => {
      const { pathname } = new URL(request.url);
      if (pathname === "/api") return api.fetch(request, upgradeOnDeno);
      const html = pathname === "/room" ? `<script type="module">${script}</script>` : "Elsewhere";
      return new Response(html, { headers: { "content-type": "text/html" } });
    },
  );
  const origin = `http://127.0.0.1:${server.addr.port}`;
  await using api = gateway(entities, {
    origins: [origin],
    authenticate: (id) => ({ id: id! }),
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, {
        allow: () => true,
        send: { knock: accept(), heard: accept(), restored: accept(), goodbye: accept() },
        subscribe: true,
        presence: ({ id }) => id,
        onPresence: "present",
      }),
    }),
  });
  await using browser = await chromium.launch({
    executablePath: (await findChromium())!,
    args: chromiumArgs(),
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  });
  const page = await browser.newPage();
  /** The gateway gives a silent socket up only after longer than this waits. */
  const expect = async (...expected: string[]) => {
    const endsAt = performance.now() + PATIENCE_MS;
    while (notes.length < expected.length && performance.now() < endsAt) await page.waitForTimeout(20);
    assertEquals(notes.splice(0), expected);
  };

  await page.goto(`${origin}/room?${transport}`);
  await expect("[ada]", "heard");
  await page.evaluate("addLastCalls()");
  const leftAt = performance.now();
  await page.goto(`${origin}/elsewhere`);
  await expect(...transport === "socket" ? ["goodbye", "goodbye", "goodbye"] : [], "[]");
  const tookMs = Math.round(performance.now() - leftAt);
  await page.evaluate("history.back()");
  await expect("[ada]", "restored", "heard");
  return `The room heard of the leaving after ${tookMs} ms.`;
}
