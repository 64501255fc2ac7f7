// Ordinary actors and the client in workerd, the runtime of Cloudflare Workers and Durable Objects.

import { assert, assertEquals } from "@std/assert";
import { Entities } from "@cinema/cinema/durable";
import { freePort } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { ACTOR_PROGRAMS, read } from "./pages.ts";
import type { Project } from "./project.ts";
import { CHECKS } from "./workerd/checks.ts";
import { openGateway } from "./workerd/gateway.ts";
import { upgradeOnDeno } from "../support/deno_upgrade.ts";

const PACKAGES = "workerd@1.20270101.1 esbuild";

/** The later compatibility date turns Node.js compatibility on. */
const DATES = { "with Node.js compatibility": "2026-12-01", "without Node.js compatibility": "2026-06-01" };

/** The queries of three concurrent requests. Two of them share a Durable Object. */
const PLACES = { "Worker": ["", "", ""], "Durable Object": ["object=a", "object=a", "object=b"] };

/** The time after which a request counts as hung. */
const REQUEST_MS = 30_000;

/** The worker has no network: whatever it requests goes to the test's gateway. */
function configOf(date: string, port: number, gatewayPort: number): string {
  return `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
      services = [
        (name = "internet", network = (allow = [])),
        (name = "gateway", external = (address = "127.0.0.1:${gatewayPort}", http = ())),
        (name = "main", worker = (
          modules = [(name = "bundle.js", esModule = embed "bundle.js")],
          compatibilityDate = "${date}",
          globalOutbound = "gateway",
          durableObjectNamespaces = [(className = "ActorHost", uniqueKey = "hosts")],
          durableObjectStorage = (inMemory = void),
          bindings = [
            (name = "OBJECTS", durableObjectNamespace = "ActorHost"),
            (name = "GATEWAY_URL", text = "http://127.0.0.1:${gatewayPort}"),
          ],
        )),
      ],
    );`;
}

/** Moves a program's statements into a function, because a Worker may set timers only during a request. */
function asModule(name: string, code: string): string {
  const [imports] = /^(?:import [^;]*;\n)+/.exec(code)!;
  return `${imports} import { programs } from "./worker.ts";
    programs["${name}"] = { async run() {
      let printed;
      const console = { log: (line) => printed = String(line) };
      ${code.slice(imports.length)}
      return printed;
    } };`;
}

/** Writes `bundle.js`, and returns the right result of each of its programs. */
async function bundle(project: Project): Promise<Map<string, unknown>> {
  const results = new Map(Object.entries(CHECKS).map(([name, { expected }]) => [name, expected]));
  let entry = `import { CHECKS } from "./checks.ts"; import { ActorHost, fetch, programs } from "./worker.ts";
    Object.assign(programs, CHECKS, { hasNode: { run: async () => "process" in globalThis } });
    export { ActorHost }; export default { fetch };`;
  assert(ACTOR_PROGRAMS.length >= 3);
  for (const [index, { code, lastLine }] of ACTOR_PROGRAMS.entries()) {
    const name = `program ${index + 1} prints what the manual shows`;
    await project.write({ [`readme_${index}.ts`]: asModule(name, code) });
    entry += `import "./readme_${index}.ts";`;
    results.set(name, lastLine);
  }
  await project.write({
    "entry.js": entry,
    "checks.ts": await read("tests/runtimes/workerd/checks.ts"),
    "worker.ts": await read("tests/runtimes/workerd/worker.ts"),
  });
  await project.sh("npx esbuild entry.js --bundle --format=esm --conditions=workerd,worker --outfile=bundle.js");
  return results;
}

/** Runs the checks from a project of Node.js that has the package. */
export async function testWorkerd(t: Deno.TestContext, project: Project): Promise<void> {
  await project.sh(`npm install ${PACKAGES}`);
  const results = await bundle(project);
  await using entities = await Entities.open();
  const api = openGateway(entities);
  await using gateway = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: () => {} },
    (request) => api.fetch(request, upgradeOnDeno),
  );
  // The gateway's streams must end first, or the server would wait for them.
  await using _ = api;

  for (const [mode, date] of Object.entries(DATES)) {
    const port = freePort();
    await project.write({ "config.capnp": configOf(date, port, gateway.addr.port) });
    await using workerd = project.serve(
      '(node_modules/.bin/workerd serve config.capnp --control-fd=1 || echo "Ended")',
    );
    await until(() => /"listen"|Ended/.test(workerd.output()));
    assert(!workerd.output().includes("Ended"), workerd.output());
    const get = async (query: string): Promise<unknown> => {
      const response = await fetch(`http://127.0.0.1:${port}/?${query}`, { signal: AbortSignal.timeout(REQUEST_MS) });
      const text = await response.text();
      assert(response.ok, `${text}\n${workerd.output().slice(-2_000)}`);
      return JSON.parse(text);
    };
    const hasNode = mode.startsWith("with ");
    assertEquals(await get("program=hasNode"), hasNode);

    for (const [place, queries] of Object.entries(PLACES)) {
      for (const [name, expected] of results) {
        if (CHECKS[name]?.needsNode && !hasNode) continue;
        await t.step(`${place} ${mode}: ${name}`, async () => {
          const run = (query: string): Promise<unknown> => get(`${query}&program=${encodeURIComponent(name)}`);
          for (const query of queries) assertEquals(await run(query), expected);
          for (const result of await Promise.all(queries.map(run))) assertEquals(result, expected);
        });
      }
    }
    await t.step(`Durable Object ${mode}: an actor and its timer outlive their request`, async () => {
      await get("object=c&addLater");
      await until(async () => await get("object=c") === 1);
    });
  }
}
