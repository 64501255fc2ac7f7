// The manual's recipes for pages that stay open: renewing a token, and reopening an `EventSource`.

import { assertEquals } from "@std/assert";
import { host, Rooms } from "../src/web/kinds.ts";
import { collect, openGateway, Site, textsOf } from "../src/web/site.ts";
import { needs } from "../support/permissions.ts";
import { blockOf, recipeTest } from "./recipes.ts";

needs("read", "net");

const REFERENCE = "reference/gateway_and_client";

for (const [behind, behindMs] of [["20 s", 20_000], ["5 min", 300_000]] as const) {
  recipeTest(
    `the manual's token function keeps a stream open on a page whose clock is ${behind} behind`,
    async ({ run }) => {
      await using site = await Site.open({ authenticate: (token) => ({ id: "ada", expiresAt: Number(token) }) });
      let renewals = 0;
      const freshToken = await run(await blockOf(REFERENCE, "function freshToken"), "freshToken", {
        Date: { now: () => site.clock.now() - behindMs },
        renewSession() {
          if (++renewals === 2) return Promise.reject(new Error("503"));
          return Promise.resolve({ token: `${site.clock.now() + 60_000}`, leftMs: 60_000 });
        },
      });
      const room = site.page(freshToken).at("room", "r");
      const items = collect(room.follow());
      await site.clock.advance(150_000);
      await site.run(room.send({ type: "say", text: "Hi" }));
      await site.clock.advance(1_000);
      assertEquals({ texts: textsOf(items), renewals }, { texts: ["Hi"], renewals: 4 });
    },
  );
}

recipeTest("the manual's EventSource resumes from its last id after a 503", async ({ run, entities }) => {
  host(entities);
  const say = (text: string) => entities.at(Rooms, "lobby").send({ type: "say", user: "ada", text });
  const options = { authenticate: () => ({ id: "ada" }) };
  await using before = openGateway(entities, options);
  await using after = openGateway(entities, options);
  const statuses: number[] = [];
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    if (statuses.length === 1) await say("missed");
    const response = await (statuses.length < 3 ? before : after).fetch(request);
    statuses.push(response.status);
    return response;
  });
  await say("seen");

  using sources = new DisposableStack();
  const { readable, writable } = new TransformStream<string, string>();
  const writer = writable.getWriter();
  await run(await blockOf(REFERENCE, "new EventSource"), "undefined", {
    EventSource: class extends EventSource {
      constructor(path: string) {
        super(`http://127.0.0.1:${server.addr.port}${path}`);
        sources.defer(() => this.close());
      }
    },
    setTimeout: (callback: () => void) => queueMicrotask(callback),
    show: ({ event }: { event: { text: string } }) => writer.write(event.text),
  });
  const texts = readable.getReader();
  assertEquals((await texts.read()).value, "seen");
  await before.close();
  assertEquals({ text: (await texts.read()).value, statuses }, { text: "missed", statuses: [200, 503, 503, 200] });
});
