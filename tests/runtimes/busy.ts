// Requests and signals from another process are served under each load of actors.

import { assertLessOrEqual } from "@std/assert";
import { LOADS } from "./busy/loads.ts";
import type { Project } from "./project.ts";
import { filesOf } from "./suites.ts";

/** A busy Deno that is left to itself handles 60 messages between two polls. */
const MESSAGES_MAX = 12;

/** Runs each load as a step, and counts the messages that are handled while a request or a signal waits. */
export async function testBusyLoads(t: Deno.TestContext, project: Project): Promise<void> {
  await project.write(await filesOf("tests/runtimes/busy/*.ts"));
  const flags = project.runtime.name === "Deno" ? "--allow-run --allow-env" : "";
  for (const load of Object.keys(LOADS)) {
    await t.step(load, async () => {
      const waits = JSON.parse(await project.run(`${flags} tests/runtimes/busy/server.ts ${load} 20 5`));
      assertLessOrEqual(waits.requestMessages, MESSAGES_MAX);
      assertLessOrEqual(waits.signalMessages, MESSAGES_MAX);
    });
  }
}
