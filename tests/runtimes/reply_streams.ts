// Reply streams over files and child processes, whose `error` events each runtime handles in its own way.

import { assertEquals, assertRejects } from "@std/assert";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/** Runs the manual's examples and less careful programs, each with readers that leave. */
export async function testReplyStreams(project: Project): Promise<void> {
  const examples = blocks(await read("examples/guide/actors/streams.md"), "ts");
  await project.write({
    "logs.ts": examples.find((code) => code.includes("class Logs"))!,
    "reply_streams.ts": await read("tests/runtimes/reply_streams_program.ts"),
  });
  const flags = project.runtime.name === "Deno" ? "--allow-run --allow-env" : "";
  const play = (scene: string) => project.run(`${flags} reply_streams.ts ${scene}`);
  assertEquals(await play("manual"), "5000\nENOENT\nCannot follow the log");
  assertEquals(await play("returned"), "ENOENT");
  if (project.runtime.name !== "Bun") assertEquals(await play("withoutListeners"), "left");
  await assertRejects(() => play("otherAbort"), Error, "Another abort");
}
