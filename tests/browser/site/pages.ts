/**
 * Visits the website's pages in Chromium.
 * @module
 */

import { gzipSync } from "node:zlib";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";

/** The options of a visit on a phone. */
export const PHONE = { viewport: { width: 375, height: 700 } };

/** A first visit to a page, with an empty cache. */
export interface Visit extends AsyncDisposable {
  readonly page: Page;
  /** The errors of the page, its failed requests, and its requests to other origins. */
  readonly problems: readonly string[];
  /** The size of each response so far when gzipped, by its URL. */
  sizes(): Promise<Map<string, number>>;
}

/** Opens a page in a window of 1,440 px, and waits until its scripts have taken over. */
export async function visit(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  context.setDefaultTimeout(60_000);
  const page = await context.newPage();
  const problems: string[] = [];
  const requested = new Set<string>();
  page.on("pageerror", (error) => problems.push(String(error)));
  page.on("console", (message) => message.type() === "error" && problems.push(message.text()));
  context.on("request", (request) => {
    if (new URL(request.url()).origin === new URL(url).origin) requested.add(request.url());
    else if (!request.url().startsWith("data:")) problems.push(`requests ${request.url()}`);
  });
  await page.goto(url);
  await page.waitForFunction(`document.querySelector("#app")?.__vue_app__ || document.querySelector(".ddoc")`);
  const sizeOf = async (url: string) => [url, gzipSync(await (await fetch(url)).bytes()).length] as const;
  return {
    page,
    problems,
    sizes: async () => new Map(await Promise.all([...requested].map(sizeOf))),
    [Symbol.asyncDispose]: () => context.close(),
  };
}

/** What a program shows after a run. */
export interface RunResult {
  readonly status: string;
  readonly output: string;
  readonly errors: string;
}

/** Types over a program's code if `code` is given, presses Run, and waits for the end. */
export async function run(program: Locator, code?: string): Promise<RunResult> {
  if (code !== undefined) await program.getByRole("textbox").fill(code);
  await program.getByRole("button", { name: "Run" }).click();
  const status = await program.getByRole("status").filter({ hasNotText: "Running" }).innerText();
  const textOf = async (selector: string) => (await program.locator(selector).allTextContents()).join("");
  return { status, output: await textOf("[role=log] .output"), errors: await textOf("[role=log] .error") };
}

/** Searches the manual from a page that was just opened, and returns the URLs of the first three hits. */
export async function search(page: Page, query: string): Promise<string[]> {
  await page.locator("#local-search button").click();
  await page.locator("#localsearch-input").fill(query);
  await page.locator(".VPLocalSearchBox .result").first().waitFor();
  const hits = await page.locator(".VPLocalSearchBox a.result").all();
  return await Promise.all(hits.slice(0, 3).map(async (hit) => (await hit.getAttribute("href"))!));
}
