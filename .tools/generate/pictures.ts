/**
 * Makes the pictures of the observer's page that the README shows: text, so that they can be compared and kept in git.
 *
 * `deno task generate pictures` writes them. Each is the page itself, its elements and its styles, in an SVG that needs
 * nothing else: no script, no font, no other file.
 *
 * @module
 */

import { chromium, type Page } from "playwright-core";
import { ASSETS } from "../../src/observer/gen/assets.ts";
import { chromiumArgs, findChromium } from "../../tests/browser/chromium.ts";
import { sampleStates } from "../../tests/browser/sample.ts";
import { SAMPLE_ROUTES, SAMPLE_STORE } from "../../tests/browser/sample_order.ts";
import { takePicture } from "../../tests/browser/snapshot.ts";

const TARGET = ".github/pictures";
const WIDTH = 1280;
/** `sign` is there once everything is shown. */
const PICTURES = [
  {
    name: "observer",
    hash: "",
    height: 840,
    sign: "#rows > .row",
    label: "The page of the observer: actors, cluster, failures and dead letters",
  },
  {
    name: "workflow",
    hash: "#/workflow?kind=order&key=104711",
    height: 688,
    sign: "body:has(#navigation:not([hidden])) .entry",
    label: "A stuck order: the error of its failing step, a timeline, and its input",
  },
];
/** More would be slow to load in a README. */
const CHARS_MAX = 150_000;

const executablePath = await findChromium();
if (executablePath === undefined) {
  console.log("skipped: there is no Chromium here; install it, or name one in the variable CHROMIUM");
  Deno.exit(0);
}

const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, answer);
const browser = await chromium.launch({ executablePath, args: chromiumArgs(), headless: true });
await Deno.mkdir(TARGET, { recursive: true });
for (const { name, hash, height, sign, label } of PICTURES) {
  for (const theme of ["light", "dark"] as const) {
    const viewport = { width: WIDTH, height };
    const context = await browser.newContext({ viewport, colorScheme: theme, timezoneId: "UTC", locale: "en-GB" });
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${server.addr.port}/${name}/${hash}`);
    await prepare(page, theme, sign);
    const picture = await takePicture(page, theme, label);
    const path = `${TARGET}/${name}_${theme}.svg`;
    if (picture.length > CHARS_MAX) throw new Error(`${path} would have ${picture.length} characters`);
    await Deno.writeTextFile(path, picture);
    console.log(`Wrote ${path}, ${picture.length} characters`);
    await context.close();
  }
}
await browser.close();
await server.shutdown();

/** Waits until everything is shown, and chooses what is looked at. */
async function prepare(page: Page, theme: "light" | "dark", sign: string): Promise<void> {
  await page.getByRole("radio", { name: theme === "light" ? "Light" : "Dark" }).check();
  await page.locator(sign).first().waitFor();
  await page.mouse.move(0, 0);
  // The bars grow to their length.
  await page.waitForFunction(() => document.getAnimations().every((one) => !(one instanceof CSSTransition)));
}

/** The page, and all states at once. */
function answer(request: Request): Response {
  const [, picture, segment] = new URL(request.url).pathname.split("/");
  const name = segment || "index.html";
  if (name in SAMPLE_ROUTES) return Response.json(SAMPLE_ROUTES[name]);
  if (name === "events") {
    const states = sampleStates().map((state) => picture === "workflow" ? { ...state, durable: SAMPLE_STORE } : state);
    const events = states.map((state) => `event: state\ndata: ${JSON.stringify(state)}\n\n`);
    // It stays open: the picture is of a page that is live.
    const body = new ReadableStream<Uint8Array>({
      start: (at) => at.enqueue(new TextEncoder().encode(events.join(""))),
    });
    return new Response(body, { headers: { "content-type": "text/event-stream" } });
  }
  const asset = Object.entries(ASSETS).find(([key]) => key === name)?.[1];
  if (asset === undefined) return new Response("There is nothing here", { status: 404 });
  return new Response(asset.text, { headers: { "content-type": asset.type } });
}
