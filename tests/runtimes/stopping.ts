// The table of `tests/examples/stopping/`, for the services that need Node.js or a web framework.

import { freePort } from "../../.tools/postgres/server.ts";
import { assertStops, type Condition, CONDITIONS, type Service } from "../examples/stopping/table.ts";
import { read } from "./pages.ts";
import type { Project } from "./project.ts";

/** A row of the table. */
export interface Row extends Pick<Service, "limitMs" | "socketPath" | "raisesSignal"> {
  /** A shell command that loads `./probe.ts` before the service. */
  readonly command: string;
  /** The conditions that do not apply. */
  readonly except?: readonly Condition[];
}

/** Stops a service of the project under each condition. */
export async function testStopping(t: Deno.TestContext, project: Project, row: Row): Promise<void> {
  await project.write({ "probe.ts": await read("tests/examples/stopping/probe.ts") });
  const { env, folder: cwd } = project;
  const command = ["sh", "-c", `exec env ${row.command}`];
  const service = { ...row, command, cwd, env, port: Number(env["PORT"] ?? freePort()) };
  for (const condition of CONDITIONS) {
    if (row.except?.includes(condition)) continue;
    await t.step(`the service cleans up and exits after ${condition}`, async () => {
      await assertStops(service, condition);
    });
  }
}
