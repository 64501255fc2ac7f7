// The manual's recipe for a durable poller, in virtual time.

import { assertEquals, assertGreater } from "@std/assert";
import { snippetsOf } from "../../.tools/gate/snippets.ts";
import { readText } from "../../.tools/lint/source_tree.ts";
import { ActorSystem, ask, Rejection } from "../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../src/durable/mod.ts";
import { ManualClock } from "../../src/testing/spi.ts";
import { needs } from "../support/permissions.ts";
import { edited } from "./edited.ts";
import { blockOf, type RecipeContext, recipeTest, type Untyped } from "./recipes.ts";

needs("read");

Deno.test("the poller of the manual goes on after a Rejection and a target that hangs, until it is ended", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const answers = [503, "hangs", 200, 200];
  const given = {
    ...{ ask, Rejection, DurableMethodActor, entity, entities },
    Math: { random: () => 0 },
    AbortSignal: { timeout: (ms: number) => ({ ms }) },
    fetch(_url: string, { signal }: { signal: { ms: number } }) {
      const status = answers.shift();
      if (typeof status === "number") return new Response(null, { status });
      return new Promise((_, reject) => clock.schedule(signal.ms, () => reject(new Error("Timed out"))));
    },
  };
  const text = await Deno.readTextFile(new URL("../../examples/guide/recipes/durable_actors.md", import.meta.url));
  const { code } = snippetsOf({ path: "recipes/durable_actors.md", text }).find(({ code }) =>
    code.includes("class Monitor")
  )!;
  const body = code.replaceAll(/^(import|await using) .*$/gm, "");
  const module = `export default async ({ ${Object.keys(given)} }) => {${body}; return entities.at(Monitors, "shop")}`;
  const monitor = await (await import(`data:application/typescript,${encodeURIComponent(module)}`)).default(given);
  for (const status of ["down: Status 503", "down: Timed out", "up"]) {
    await clock.advance(60_000);
    assertEquals(await monitor.send({ type: "status" }), status);
  }
  await monitor.send({ type: "end" });
  await clock.advance(600_000);
  assertEquals(answers.length, 1);
});

const MINUTE = 60_000;

/** The recipe's classes, and a function `host(entities)` in place of its last lines. */
async function pollerCode(): Promise<string> {
  const code = await blockOf("recipes/durable_actors", "class Monitor", "await ask(");
  return code.replace(/^entities\.host.*/m, "const host = (entities) => $&");
}

/**
 * Starts 20 monitors with the code `before`, and continues with the code `after` when the process has been down for
 * `downMs`. Returns the number of checks in a later minute, and the number of different seconds in which they came.
 */
async function spreadAfterRestart(
  { run, clock }: RecipeContext,
  { before, after, downMs }: { before: string; after: string; downMs: number },
): Promise<{ checks: number; seconds: number }> {
  const store = new MemoryStore({ forgets: false });
  let seconds: number[] = [];
  let draws = 0;
  const scope = {
    Math: { random: () => draws++ / 20 },
    AbortSignal: { timeout() {} },
    fetch() {
      seconds.push(Math.floor(clock.now() / 1_000));
      return new Response();
    },
  };
  {
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    const [host, Monitors] = await run(before, "[host, Monitors]", scope);
    host(entities);
    for (let n = 0; n < 20; n++) await (entities.at(Monitors, `${n}`) as Untyped).send({ type: "begin", url: `${n}` });
    await clock.advance(MINUTE);
  }
  await clock.advance(downMs);
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store });
  (await run(after, "host", scope))(entities);
  await clock.advance(MINUTE + 500);
  seconds = [];
  await clock.advance(MINUTE);
  return { checks: seconds.length, seconds: new Set(seconds).size };
}

/** A poller that waits a plain minute, and does not store the time of its first check. */
function withoutFirst(code: string): string {
  return edited(code, {
    "this.state.first = ctx.now + wait;": "this.state.status = 'begun';",
    " - (ctx.now - this.state.first) % 60_000": "",
    ", first: 0": "",
  });
}

recipeTest("monitors are spread over the minute again after downtime, unlike with a plain minute", async (test) => {
  const code = await pollerCode();
  const spreadOf = (code: string) => spreadAfterRestart(test, { before: code, after: code, downMs: 90_000 });
  assertEquals(
    { recipe: await spreadOf(code), plain: await spreadOf(withoutFirst(code)) },
    { recipe: { checks: 20, seconds: 20 }, plain: { checks: 20, seconds: 1 } },
  );
});

/** The options with which the recipe says to host a workflow for checks. */
async function advisedOptions(): Promise<string> {
  return /Host that workflow with\s+`(.*?)`/.exec(await readText("examples/guide/recipes/durable_actors.md"))![1]!;
}

/** Follows the advice for slow targets: `poll` starts a workflow that replies. Returns a function to get a monitor. */
async function withWorkflow(
  { run }: RecipeContext,
  { options, catches = true, fetch }: { options: string; catches?: boolean; fetch: (url: string) => unknown },
): Promise<(url: string) => Untyped> {
  const code = (await pollerCode()).replace(
    /this\.state\.status = await check.*/,
    `ctx.start(Checks, { input: url, reply: "checked" }); }
    checked({ outcome }) { this.state.status = outcome.value;`,
  );
  const checks = `const Checks = workflow("check", (url, { step }) =>
      step("check", () => check(url).then(() => "up", ${catches ? '() => "down"' : "undefined"})));
    entities.host(Checks, ${options});
    host(entities);`;
  const scope = { fetch, Math: { random: () => 0 }, AbortSignal: { timeout() {} } };
  return await run(code + checks, "(url) => ask(entities.at(Monitors, url))", scope);
}

/** How long the check of a healthy target waits when 110 other targets have just begun to hang for 30 s. */
async function waitBehindSlowTargets(test: RecipeContext, options: string): Promise<number> {
  const { clock } = test;
  let checkedAt = Infinity;
  function fetch(url: string): Promise<Response> {
    if (url === "healthy") checkedAt = Math.min(checkedAt, clock.now());
    return new Promise((resolve) => clock.schedule(url === "healthy" ? 0 : 30_000, () => resolve(new Response())));
  }
  const monitorOf = await withWorkflow(test, { options, fetch });
  await Promise.all(Array.from({ length: 110 }, (_, n) => monitorOf(`${n}`).begin({ url: `${n}` })));
  await clock.advance(2_000);
  await monitorOf("healthy").begin({ url: "healthy" });
  const dueAt = clock.now() + 1_000;
  await clock.advance(MINUTE - 2_000);
  return checkedAt - dueAt;
}

recipeTest("with the advised options, slow targets do not delay the check of a healthy one", async (test) => {
  assertEquals(await waitBehindSlowTargets(test, await advisedOptions()), 0);
});

recipeTest("with the default maxSteps, slow targets delay the check of a healthy one", async (test) => {
  assertGreater(await waitBehindSlowTargets(test, "{}"), 20_000);
});

/** The status of a target that has been unreachable for over five minutes, and the number of stored checks. */
async function afterOutage(test: RecipeContext, catches: boolean): Promise<{ status: string; stored: number }> {
  const fetch = () => Promise.reject(new TypeError("fetch failed"));
  const monitor = (await withWorkflow(test, { options: await advisedOptions(), catches, fetch }))("shop");
  await monitor.begin({ url: "shop" });
  await test.clock.advance(5.5 * MINUTE);
  return { status: await monitor.status(), stored: await test.entities.count(workflow("check")) };
}

recipeTest("a step that catches its errors reports a dead target, and old checks are deleted", async (test) => {
  assertEquals(await afterOutage(test, true), { status: "down", stored: 1 });
});

recipeTest("a step that lets its errors out never reports a dead target, and its checks pile up", async (test) => {
  assertEquals(await afterOutage(test, false), { status: "unknown", stored: 6 });
});
