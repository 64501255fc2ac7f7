// The starter as two processes without a port for each other.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { until } from "../support/patience.ts";
import type { Project } from "./project.ts";

/** A transfer goes from the web process to the worker, whose steps call the wallets of the web process. */
export async function testWebAndWorker(project: Project, databaseUrl: string): Promise<void> {
  const token = crypto.randomUUID();
  const command = `OWNER_TOKEN=${token} DATABASE_URL=${databaseUrl} LISTEN=false PORT=0 ${project.runtime.run}`;
  const flags = project.runtime.package === undefined ? "--allow-env" : "";
  await using web = project.serve(`ROLE=web ${command} ${flags} examples/service/main.ts`);
  await using worker = project.serve(`ROLE=worker WORKER_PORT=0 ${command} ${flags} examples/service/main.ts`);
  await until(() => web.output().includes('"listening"') && worker.output().includes('"listening"'), "Both are ready");
  const [url] = /http:[^"]+/.exec(web.output())!;
  for (
    const [path, body] of Object.entries({
      "/wallets/ada": undefined,
      "/wallets/bob": undefined,
      "/wallets/ada/deposits/salary": { cents: 5 },
      "/transfers/rent": { from: "ada", to: "bob", cents: 3 },
    })
  ) {
    assertEquals(
      (await (await fetch(url + path, { method: "PUT", body: JSON.stringify(body) })).json()).error,
      undefined,
    );
  }
  await until(async () => (await (await fetch(`${url}/wallets/bob`)).json()).cents === 3, "The money has arrived");
  const ofWorker = async (path: string) => await (await fetch(/http:[^"]+/.exec(worker.output())![0] + path)).text();
  assertStringIncludes(await ofWorker("/ops/metrics"), 'cinema_failing_workflow_seconds{kind="transfer"} 0');
  assertStringIncludes(await ofWorker("/wallets/bob"), "A worker serves only");
  const listed = await fetch(`${url}/owner/workflows.json?kind=transfer`, {
    headers: { authorization: `Bearer ${token}` },
  });
  assertStringIncludes(await listed.text(), '"rent"');
}
