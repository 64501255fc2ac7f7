// Requests that are still pending when a gateway closes. In virtual time.

import { assertEquals } from "@std/assert";
import { Rooms } from "./kinds.ts";
import { ORIGIN, Site } from "./site.ts";

const COUNT = JSON.stringify({ type: "count" });

/** Opens a site whose `authenticate` or `allow` takes `delayMs`. */
async function openSlow(slow: "authenticate" | "allow", delayMs: number): Promise<Site> {
  const site = new Site();
  const after = <T>(check: string, value: T) =>
    check === slow ? new Promise<T>((resolve) => site.clock.schedule(delayMs, () => resolve(value))) : value;
  await site.start("a", {
    authenticate: () => after("authenticate", { id: "ada" }),
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, { allow: () => after("allow", true), send: { count: accept() } }),
    }),
  });
  return site;
}

/** Sends a request, closes the gateway, and returns the status that the request has when the close has ended. */
async function statusAfterClose(site: Site, body: BodyInit): Promise<number | undefined> {
  const headers = { "content-type": "application/json" };
  let status: number | undefined;
  site.api.fetch(new Request(`${ORIGIN}/api/room/lobby`, { method: "POST", headers, body }))
    .then((response) => status = response.status);
  await site.clock.advance(100);
  await site.run(site.api.close());
  return status;
}

for (const check of ["authenticate", "allow"] as const) {
  Deno.test(`close() ends a request whose ${check} hangs with 503, and reports no failure`, async () => {
    await using site = await openSlow(check, 3_600_000);
    assertEquals(await statusAfterClose(site, COUNT), 503);
    assertEquals(site.reports, []);
  });
}

Deno.test("close() waits for a call whose allow answers within the timeout", async () => {
  await using site = await openSlow("allow", 3_000);
  assertEquals(await statusAfterClose(site, COUNT), 200);
});

Deno.test("close() ends an unfinished upload with 503, so that its client can retry", async () => {
  await using site = await openSlow("allow", 0);
  assertEquals(await statusAfterClose(site, new ReadableStream()), 503);
});
