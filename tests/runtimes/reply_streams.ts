// Replies and attached streams over files and child processes, whose `error` events each runtime handles its own way.

import { assertEquals, assertRejects } from "@std/assert";
import { read } from "./pages.ts";
import type { Project } from "./project.ts";

const LOGS = await read("examples/node/logs.ts");

function playerOf(project: Project, file: string): (scene: string) => Promise<string> {
  const flags = project.runtime.name === "Deno" ? "--allow-run --allow-env" : "";
  return (scene) => project.run(`${flags} ${file} ${scene}`);
}

/** Runs the manual's examples and less careful programs, each with readers that leave. */
export async function testReplyStreams(project: Project): Promise<void> {
  await project.write({
    "logs.ts": LOGS,
    "reply_streams.ts": await read("tests/runtimes/reply_streams_program.ts"),
  });
  const play = playerOf(project, "reply_streams.ts");
  assertEquals(await play("manual"), "5000\nENOENT\nCannot follow the log");
  assertEquals(await play("stalledReader"), "ended");
  assertEquals(await play("returned"), "ENOENT");
  if (project.runtime.name !== "Bun") assertEquals(await play("withoutListeners"), "left");
  await assertRejects(() => play("otherAbort"), Error, "Another abort");
}

/** Runs a script that has started work with a signal, which Cinema then aborts. */
export async function testAbortedWork(project: Project): Promise<void> {
  await project.write({ "aborted_work.ts": await read("tests/runtimes/aborted_work_program.ts") });
  for (const signal of ["reply", "actor"]) {
    assertEquals(await project.run(`aborted_work.ts ${signal}`), "ended");
    assertEquals(await project.run(`aborted_work.ts ${signal} main`), "uncaught-abort");
    const awaited = project.run(`aborted_work.ts ${signal} await`);
    // Deno reports a failed top-level await like any unhandled rejection, so Cinema cannot tell the two apart.
    if (project.runtime.name === "Deno") assertEquals(await awaited, "uncaught-abort");
    else await assertRejects(() => awaited, Error, "Abort");
  }
  if (project.runtime.name !== "Node.js") return;
  const strict = "--unhandled-rejections=strict";
  assertEquals(await project.run(`${strict} aborted_work.ts reply`), "ended");
  assertEquals(await project.run(`${strict} aborted_work.ts actor`), "ended");
  assertEquals(await project.run(`${strict} aborted_work.ts reply await`), "uncaught-abort");
  assertEquals(await project.sh(`NODE_OPTIONS=${strict} node aborted_work.ts reply`), "ended");
  await project.write({ "strict.json": '{ "nodeOptions": { "unhandled-rejections": "strict" } }' });
  assertEquals(
    await project.run("--no-warnings --experimental-config-file=strict.json aborted_work.ts reply"),
    "ended",
  );
}

/** Attaches the manual's generators and bare sources to an actor, which restarts and then stops. */
export async function testAttachedStreams(project: Project): Promise<void> {
  await project.write({
    // The methods then return their generators, which get the signal of the context.
    "generators.ts": `${LOGS.replace(", replyStream }", " }")}\nconst replyStream = (ctx, open) => open(ctx.signal);`,
    "attached_streams.ts": await read("tests/runtimes/attached_streams_program.ts"),
  });
  const play = playerOf(project, "attached_streams.ts");
  const sources = ["lines", "follow", "file", "readline", "generatorWithListeners"];
  if (project.runtime.name !== "Bun") sources.push("childWithoutListener");
  for (const source of sources) {
    assertEquals(await play(source), "Bad item\nCrashed\nstopped after 3 starts", source);
  }
  if (project.runtime.name === "Bun") await assertRejects(() => play("childWithoutListener"), Error, "AbortError");
}
