// The manual's remedies for the known limits of pages, in virtual time.

import { assertEquals } from "@std/assert";
import { poolOf } from "../../src/web/pool.ts";
import { collect, openGateway, Site } from "../../src/web/site.ts";
import { needs } from "../../support/permissions.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { blockOf, recipeTest } from "../recipes.ts";

needs("read");

const wait = ({ clock }: Site, ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));

recipeTest("the manual's shared lookup lets pages through a queue of logins that starts long", async ({ run }) => {
  const recipe = await blockOf("reference/gateway_and_client", "function sharedUserOf");
  async function connectedPages(lookup: "userOf" | "sharedUserOf"): Promise<number> {
    await using site = new Site();
    const query = poolOf(site.clock, 2_000);
    const authenticate = await run(recipe, lookup, { userOf: (id: string) => query().then(() => ({ id })) });
    await site.start("a", { authenticate });
    for (let n = 0; n < 10; n++) query();
    const pages = Array.from({ length: 10 }, (_, n) => site.page(`user${n}`));
    for (const page of pages) collect(page.at("room", "r").follow());
    await site.clock.advance(120_000);
    return pages.filter(({ statuses }) => statuses.at(-1) === "connected").length;
  }
  assertEquals(
    { plain: await connectedPages("userOf"), shared: await connectedPages("sharedUserOf") },
    { plain: 0, shared: 10 },
  );
});

test("pages move from a slow gateway to an idle one if authenticate() throws after 5 s", async () => {
  using _log = recordLog();
  async function connectedPages(timeoutMs: number): Promise<number> {
    await using site = new Site();
    const query = poolOf(site.clock, 1_000);
    const timeout = () => wait(site, timeoutMs).then(() => Promise.reject(new Error("The login is too slow")));
    await site.start("a", { authenticate: (id) => Promise.race([query().then(() => ({ id: id! })), timeout()]) });
    const pages = Array.from({ length: 20 }, (_, n) => site.page(`user${n}`));
    for (const page of pages) collect(page.at("room", "r").follow());
    await site.clock.advance(500);
    site.api = openGateway(site.entities);
    await site.clock.advance(10_000);
    const count = pages.filter(({ statuses }) => statuses.at(-1) === "connected").length;
    await site.run(site.api.close());
    return count;
  }
  assertEquals(
    { patient: await connectedPages(60_000), impatient: await connectedPages(5_000) },
    { patient: 10, impatient: 20 },
  );
});
