/**
 * Ordinary actors in a page and in a worker.
 * @module
 */

import { assertEquals, assertLess, assertMatch } from "@std/assert";
import { ACTOR_PROGRAMS } from "../../runtimes/pages.ts";
import { bundle, bundleFile } from "../bundle.ts";
import type { EngineCheck } from "./check.ts";
import type { DrivenBrowser } from "./driven_browser.ts";
import { RECORDER, respond, serve } from "./site.ts";

/** Runs the script `program` in a worker, and prints what that has printed. */
const WORKER_HOST = `
  const worker = new Worker("/program.js", { type: "module" });
  worker.onmessage = ({ data }) => data.forEach((line) => console.log(line));
  worker.onerror = ({ message }) => console.log("Uncaught " + message);
`;

/** Opens the page with the trials, and returns the result of one. */
async function runTrial(browser: DrivenBrowser, name: string): Promise<unknown> {
  const page = await bundleFile(`${import.meta.dirname}/pages/actors.ts`);
  using site = serve((request) => respond(request, { page }));
  await browser.goto(`${site.origin}/page`);
  await browser.reaches("typeof trials", "object");
  return await browser.evaluate(`trials.${name}()`);
}

export const ACTOR_CHECKS: readonly EngineCheck[] = [
  {
    name: "actors: the manual's programs run as they are printed, in a page and in a worker",
    async run(browser) {
      for (const { code, lastLine } of ACTOR_PROGRAMS) {
        const page = await bundle(`${code}console.log("end");`);
        const program = `${RECORDER}${page};postMessage(printed);`;
        using site = serve((request) => respond(request, { page, program, host: WORKER_HOST }));
        for (const path of ["page", "host"]) {
          await browser.goto(`${site.origin}/${path}`);
          await browser.reaches("printed.slice(-2)", [lastLine, "end"]);
        }
      }
    },
  },
  {
    name: "actors: a topic works within a page",
    async run(browser) {
      const page = await bundle(`
        import { Entities, topic } from "@cinema/cinema/keyed";
        const Chat = topic("chat");
        const entities = await Entities.open();
        const stream = entities.subscribe(Chat, "lobby");
        entities.publish(Chat, "lobby", "Hello");
        await entities.close();
        await stream.pipeTo(new WritableStream({ write: (item) => console.log(item.value ?? item.kind) }));
      `);
      using site = serve((request) => respond(request, { page }));
      await browser.goto(`${site.origin}/page`);
      await browser.reaches("printed", ["reset", "Hello"]);
    },
  },
  {
    name: "actors: a supervision tree starts in order, escalates and becomes idle",
    async run(browser) {
      const start = ["/app/db", "/app/view"];
      assertEquals(await runTrial(browser, "superviseTree"), [...start, "/app failed", ...start]);
    },
  },
  {
    name: "actors: a handler ends although the worker that it awaits fills its mailbox",
    async run(browser) {
      assertEquals(await runTrial(browser, "awaitReportingWorkers"), {
        promise: 300,
        LateReply: 300,
        replyStream: 300,
      });
      assertEquals(await browser.evaluate("printed"), []);
    },
  },
  {
    name: "actors: concurrent work may ask and tell its own actor, and passes a hook",
    async run(browser) {
      assertEquals(await runTrial(browser, "crawlConcurrently"), { visits: 13, hooks: 14 });
      assertEquals(await browser.evaluate("printed"), []);
    },
  },
  {
    name: "actors: a failure is logged with its frames, and its repeats are grouped by where they were thrown",
    async run(browser) {
      await runTrial(browser, "fail");
      const printed = await browser.evaluate<string[]>("printed");
      const log = printed.join("\n");
      assertMatch(printed[0]!, /^Actor \/rows failed: Error: Row 0 is damaged.*\n +(at )?parseRow\b.*page\.js:\d+:\d+/);
      assertEquals(printed[0]!.match(/@mail/g)!.length, 1, log);
      assertMatch(log, /The header is missing\n +(at )?parseHeader\b/);
      assertLess(printed.length, 10, log);
    },
  },
  {
    name: "actors: an actor with a timer and a stream stops after a late polyfill of Symbol.dispose",
    async run(browser) {
      assertEquals(await runTrial(browser, "stopAfterPolyfill"), ["cancelled", "stopped"]);
      assertEquals(await browser.evaluate("printed"), []);
    },
  },
];
