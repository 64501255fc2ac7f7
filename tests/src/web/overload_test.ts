import { assertEquals } from "@std/assert";
import type { StandardSchema } from "../../../src/web/mod.ts";
import { upTo, Worker, Workers } from "../durable/workers.ts";
import { ORIGIN, Site } from "./site.ts";

type Work = { id: number; ms: number };
const anything: StandardSchema<Work, Work> = {
  "~standard": { validate: (value) => ({ value: value as Work }) },
};

Deno.test("a call that an overloaded actor has not begun gets 503", async () => {
  await using site = new Site();
  const begun: number[] = [];
  await site.start("a", {
    kinds: ({ expose, accept }) => ({
      worker: expose(Workers, { allow: () => true, send: { work: accept(anything, ({ id, ms }) => ({ id, ms })) } }),
    }),
  }, (entities) => entities.host(Workers, () => new Worker(site.clock, begun)));
  const headers = { "authorization": "Bearer ada", "content-type": "application/json" };
  const calls: Promise<Response>[] = [];
  for (const id of upTo(100)) {
    const body = JSON.stringify({ type: "work", id, ms: 2_100 });
    calls.push(site.api.fetch(new Request(`${ORIGIN}/api/worker/a`, { method: "POST", body, headers })));
    await site.clock.advance(1_000);
  }
  const statuses = (await site.run(Promise.all(calls))).map(({ status }) => status);
  assertEquals(upTo(100).filter((id) => statuses[id] !== 503), begun);
  assertEquals(new Set(statuses.slice(-20)), new Set([200, 503]));
});
