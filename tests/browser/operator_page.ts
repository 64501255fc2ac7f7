/**
 * What the checks of an operator's controls share.
 * @module
 */

import { assertEquals } from "@std/assert";
import type { Locator, Page } from "playwright-core";
import { contrastProblems } from "./contrast.ts";
import type { World } from "./world.ts";

/** The token of the observers in these checks. */
export const TOKEN = "a-token-for-the-tests";

/** A name that runs a script unless the page treats it as text. */
export const MARKUP = '<img src=x onerror="complain(`markup`)">';

/** Signs in, and opens a view. */
export async function enter(world: World, view: string): Promise<Page> {
  await world.page.goto(`${world.url}?token=${TOKEN}#/${view}`);
  await world.pill("Live");
  return world.page;
}

/** Clicks a button by its exact name. */
export function press(within: Page | Locator, name: string): Promise<void> {
  return within.getByRole("button", { name, exact: true }).click();
}

/** Confirms the open dialog, and waits until it has closed. */
export async function confirm(page: Page, name: string): Promise<void> {
  await press(page.getByRole("dialog"), name);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Checks the contrast in both colour schemes, and saves pictures of them if the variable SCREENSHOTS is set. */
export async function checkLooks(page: Page, name: string): Promise<void> {
  const folder = Deno.env.get("SCREENSHOTS");
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    if (folder) await page.screenshot({ path: `${folder}/${name}_${colorScheme}.png` });
    assertEquals(await contrastProblems(page), [], `${name}, ${colorScheme}`);
  }
}

/** Like {@linkcode checkLooks}, and again at a phone's width, where the page must not scroll sideways. */
export async function checkLooksOnPhoneToo(page: Page, name: string): Promise<void> {
  const size = page.viewportSize()!;
  await checkLooks(page, name);
  await page.setViewportSize({ width: 375, height: 800 });
  await checkLooks(page, `${name}_phone`);
  assertEquals(await page.evaluate(() => document.documentElement.scrollWidth), 375, name);
  await page.setViewportSize(size);
}
