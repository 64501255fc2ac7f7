/**
 * The programs of the manual that are meant for a page, as they are printed.
 * @module
 */

import { ask } from "@cinema/cinema/client";
import { assert, assertEquals } from "@std/assert";
import { freePort } from "../../../.tools/postgres/server.ts";
import { blocks, read } from "../../runtimes/pages.ts";
import { Program, runProgram } from "../../support/program.ts";
import { bundle, bundleFile, SUITE_CONFIG } from "../bundle.ts";
import { type EngineCheck, eventually, tempFolder } from "./check.ts";
import type { DrivenBrowser } from "./driven_browser.ts";
import { RoomSite } from "./room_site.ts";

const TUTORIAL = "tutorial.md";
const LIVE_PAGES = "web/live_pages.md";
const COMPONENTS = "web/react_and_svelte.md";
const INSIDE = "web/inside_your_server.md";
const REFERENCE = "reference/gateway_and_client.md";

/** The files of a project by name. */
type Files = Record<string, string>;

/** Serves the gateway of `api.ts` and the bundled page, for the pages of the manual that leave this to the reader. */
const SERVER = `
  import { respond } from "${import.meta.resolve("./site.ts")}";
  import { api } from "./api.ts";
  const page = await Deno.readTextFile("page.js");
  Deno.serve(
    { hostname: "127.0.0.1", port: Number(process.env.PORT), onListen: () => console.log("Open") },
    (request) => request.url.includes("/api") ? api.fetch(request) : respond(request, { page }),
  );
`;

/** What the fragments of the manual take for granted. Each function that would draw something prints it instead. */
const SURROUNDINGS = `
  import { connect, streamStore } from "@cinema/cinema/client";
  const client = connect("/api", "ada");
  const room = client.at("room", "lobby");
  const input = document.querySelector("main").appendChild(document.createElement("input"));
  const draw = console.log, showReaction = console.log;
  const show = (item) => item.event && console.log(item.event.text);
  const showUsers = (names, total) => console.log(...names, total);
  const token = "ada", text = "the draft", hasUnsavedText = true;
`;

/** The first code block of a page of the manual that contains `text`. */
async function blockWith(page: string, text: string, language = "ts ignore"): Promise<string> {
  const block = blocks(await read(`examples/guide/${page}`), language).find((code) => code.includes(text));
  assert(block !== undefined, `${page} has no code with ${text}`);
  return block;
}

/** The programs of a page of the manual whose first lines name these files. */
async function filesOf(page: string, ...names: string[]): Promise<Files> {
  const files: Files = {};
  for (const name of names) files[name] = await blockWith(page, `// ${name}\n`);
  return files;
}

/** Bundles a fragment with its surroundings, and without the call of `expose`, which belongs to the server. */
async function fragmentWith(page: string, text: string): Promise<string> {
  const fragment = (await blockWith(page, text)).replace(/^expose\([^]*?\);$/m, "");
  return await bundle(`${SURROUNDINGS}${fragment}`);
}

/** Saves the files, bundles `page.ts`, runs `setup` if there is one, and starts `server.ts`. Returns its origin. */
async function startProject(stack: AsyncDisposableStack, files: Files, setup?: string): Promise<string> {
  const cwd = await tempFolder(stack);
  const port = `${freePort()}`;
  const origin = `http://127.0.0.1:${port}`;
  for (const [name, code] of Object.entries({ "server.ts": SERVER, ...files })) {
    await Deno.writeTextFile(`${cwd}/${name}`, code.replace(/origins: \[.*?\]/, `origins: ["${origin}"]`));
  }
  await Deno.writeTextFile(`${cwd}/page.js`, await bundleFile(`${cwd}/page.ts`));
  const env = { PORT: port, DATABASE_URL: "data/shop.db", OPS_TOKEN: crypto.randomUUID() };
  const command = ["--quiet", SUITE_CONFIG, "--allow-all", { cwd, env }];
  if (setup !== undefined) assertEquals((await runProgram(...command, setup)).code, 0);
  await stack.use(new Program(...command, "server.ts")).until("Open");
  return origin;
}

/** Requests and approves a refund in a component, which `files` shows in `main`. */
async function refund(browser: DrivenBrowser, files: Files): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const origin = await startProject(stack, { ...await filesOf(INSIDE, "api.ts", "login.ts", "client.ts"), ...files });
  await browser.goto(`${origin}/page`);
  for (const text of [/Request a refund/, /Refund 20 euros\?\s*Approve/, /Pay now\?\s*Approve/]) {
    await browser.shows("main", text);
    // A driver's quick clicks can count as a double click, which the component ignores.
    await browser.evaluate(`document.querySelector("main button").click()`);
  }
  await browser.shows("main", /Refunded/);
  const printed = await browser.evaluate<string[]>("printed");
  assertEquals(printed.filter((line) => !line.includes("React DevTools")), []);
}

export const MANUAL_CHECKS: readonly EngineCheck[] = [
  {
    name: "manual: the tutorial's page follows an order, and shows it again after a reload",
    async run(browser) {
      await using stack = new AsyncDisposableStack();
      const files = await filesOf(TUTORIAL, "stock.ts", "restock.ts", "orders.ts", "server.ts", "page.ts");
      await browser.goto(await startProject(stack, files, "restock.ts"));
      await browser.reaches(`typeof document.querySelector("button").onclick`, "function");
      await browser.click("button");
      await browser.shows("output", /^On its way$/);
      await browser.reload();
      await browser.shows("output", /^On its way$/);
    },
  },
  {
    name: "manual: the chat of Live pages shows its line and its user",
    async run(browser) {
      await using stack = new AsyncDisposableStack();
      const origin = await startProject(stack, {
        ...await filesOf(LIVE_PAGES, "api.ts", "page.ts"),
        "users.ts": `export const userOf = (id) => ({ id, name: "Ada", rooms: ["lobby"] });`,
        "view.ts": `${await blockWith(REFERENCE, "function freshToken")}
          const renewSession = async () => ({ token: "ada", leftMs: 3_600_000 });
          export const clear = () => {}, show = console.log, showUsers = console.log;`,
      });
      await browser.goto(`${origin}/page`);
      await browser.reaches("[...new Set(printed)].sort()", ["Ada 1", "ada Hello"]);
    },
  },
  {
    name: "manual: the loops of Live pages read live(), subscribe() and presence()",
    async run(browser) {
      await using site = await RoomSite.open({
        live: await fragmentWith(LIVE_PAGES, "draw(scores)"),
        subscribe: await fragmentWith(LIVE_PAGES, "showReaction("),
        presence: await fragmentWith(LIVE_PAGES, "room.presence()"),
      });
      await browser.goto(`${site.origin}/live`);
      await browser.reaches("printed", ["3,1"]);
      await browser.goto(`${site.origin}/subscribe`);
      // A value is lost if it is published before the subscription has started.
      await eventually(async () => {
        await ask(site.bob.at("room", "lobby")).say({ text: "Wow" });
        assertEquals(await browser.evaluate("printed[0]"), "Wow");
      });
      await browser.goto(`${site.origin}/presence`);
      await browser.reaches("printed.at(-1)", "ada 1");
    },
  },
  {
    name: "manual: the component for React approves a refund",
    async run(browser) {
      await refund(browser, {
        "refund.tsx": await blockWith(COMPONENTS, "// refund.tsx", "tsx ignore"),
        "page.ts": `import { createElement } from "react";
          import { createRoot } from "react-dom/client";
          import { Refund } from "./refund.tsx";
          createRoot(document.querySelector("main")).render(createElement(Refund, { id: "17" }));`,
      });
    },
  },
  {
    name: "manual: the component for Svelte approves a refund",
    async run(browser) {
      const { compile } = await import("svelte/compiler");
      await refund(browser, {
        "refund.js": compile(await blockWith(COMPONENTS, "Refund.svelte", "svelte"), { name: "Refund" }).js.code,
        "page.ts": `import { mount } from "svelte";
          import Refund from "./refund.js";
          mount(Refund, { target: document.querySelector("main"), props: { id: "17" } });`,
      });
    },
  },
  {
    name: "manual: the recipe for an EventSource resumes after a kill of the server",
    async run(browser) {
      await using site = await RoomSite.open({ page: await fragmentWith(REFERENCE, "new EventSource") });
      const room = ask(site.bob.at("room", "lobby"));
      await room.say({ text: "before" });
      await browser.goto(`${site.origin}/page`);
      await browser.reaches("printed", ["before"]);
      await site.kill();
      await site.start();
      await room.say({ text: "after" });
      await browser.reaches("printed", ["before", "after"]);
    },
  },
  {
    name: "manual: the recipe for a last call saves when the visitor follows a link",
    async run(browser) {
      await using site = await RoomSite.open({ page: await fragmentWith(REFERENCE, "keepalive: true") });
      await browser.goto(`${site.origin}/page`);
      await browser.reaches(`document.querySelector("input") !== null && !document.hidden`, true);
      await browser.click("a");
      await eventually(() => assertEquals(site.notes, ["saved the draft"]));
    },
  },
];
