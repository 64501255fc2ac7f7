/**
 * The website's API reference: its top bar, and its names in the manual's search.
 * @module
 */

import { assert, assertEquals, assertGreaterOrEqual, assertStringIncludes } from "@std/assert";
import type { Browser } from "playwright-core";
import type { ApiName } from "../../../.tools/site/api_names.ts";
import { PHONE, search, visit } from "./pages.ts";

export async function checkNameSearch(t: Deno.TestContext, browser: Browser, site: string): Promise<void> {
  await t.step("the manual's search leads from an exact name to its API page", async () => {
    const pages = {
      "ctx.stopping": "~/Context.stopping.html",
      "retryAt": "durable/~/WorkflowStatus.retryAt.html",
      "system.shutdown()": "~/ActorSystem.prototype.shutdown.html",
      "withMeta": "~/withMeta.html",
      "waitedMs": "~/SystemEvent.html", // a member of a union has no page of its own
    };
    for (const [query, page] of Object.entries(pages)) {
      await using home = await visit(browser, site);
      await search(home.page, query);
      await home.page.locator(".api-names a").first().press("Enter");
      await home.page.waitForURL(`${site}api/${page}`);
      assertEquals(home.problems, []);
    }
  });

  await t.step("a name's summary returns with the search, and leaves with the name", async () => {
    await using phone = await visit(browser, site, PHONE);
    const { page } = phone;
    const names = page.locator(".api-names");
    await search(page, "retryAt");
    await page.keyboard.press("Escape");
    await names.waitFor({ state: "detached" });
    await page.locator("#local-search button").click();
    assertStringIncludes(await names.innerText(), "WorkflowStatus.retryAt The Unix time of");
    await page.locator("#localsearch-input").fill("retry a step");
    await names.waitFor({ state: "detached" });
  });

  await t.step("the search knows each name that has an API page", async () => {
    const names: ApiName[] = await (await fetch(`${site}api/names.json`)).json();
    const known = new Set(names.map(({ name }) => name));
    const index = await (await fetch(`${site}api/search_index.js`)).text();
    const withPage: { name: string }[] = JSON.parse(/(?<="nodes":)\[.*\]/.exec(index)![0]);
    assertGreaterOrEqual(withPage.length, 1_000);
    const plain = withPage.map(({ name }) => name.replace(".prototype.", ".")).filter((name) => /^[\w.]+$/.test(name));
    assertEquals(plain.filter((name) => !known.has(name)), []);
  });
}

export async function checkTopBar(t: Deno.TestContext, browser: Browser, site: string): Promise<void> {
  await t.step("no text shows through the top bar of an API page", async () => {
    for (const colorScheme of ["light", "dark"] as const) {
      await using api = await visit(browser, `${site}api/~/ActorSystem.html`, { colorScheme });
      const pictureAt = async (top: number): Promise<string> => {
        await api.page.evaluate((top) => scrollTo(0, top), top);
        const clip = (await api.page.locator("#topnav").boundingBox())!;
        return (await api.page.screenshot({ clip })).toString("base64");
      };
      assert(await pictureAt(300) === await pictureAt(700), colorScheme);
    }
  });

  await t.step("a breadcrumb spells a member's name, and stays inside the top bar", async () => {
    const breadcrumbs = {
      "~/Context.stopping.html": "Cinema Context.stopping",
      "~/ActorSystem.prototype.spawn.html": "Cinema ActorSystem.spawn",
      "durable/~/WorkflowStatus.retryAt.html": "Cinema durable WorkflowStatus.retryAt",
    };
    for (const [path, expected] of Object.entries(breadcrumbs)) {
      await using api = await visit(browser, `${site}api/${path}`);
      const breadcrumb = api.page.locator(".breadcrumbs");
      assertEquals((await breadcrumb.innerText()).replace(/\s+/g, " "), `← Manual ${expected}`);
      for (const width of [1440, 700, PHONE.viewport.width]) {
        await api.page.setViewportSize({ width, height: 700 });
        const [inner, bar] = [(await breadcrumb.boundingBox())!, (await api.page.locator("#topnav").boundingBox())!];
        assertGreaterOrEqual(bar.y + bar.height, inner.y + inner.height, `${path} at ${width} px`);
      }
    }
  });
}
