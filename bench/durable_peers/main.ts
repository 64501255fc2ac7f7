/**
 * Durable actors and workflows beside plain SQL, workerd, Restate, Temporal, DBOS and job queues, on Linux:
 *
 *     deno task bench durable-peers                                # everything
 *     deno task bench durable-peers rooms cinema workerd           # one part, on some systems
 *     deno task bench durable-peers workflows postgres --rounds=5
 *     deno task bench durable-peers jobs distance
 *     deno task bench durable-peers backlog                        # 20,000 jobs, added and then drained
 *     deno task bench durable-peers waits sizes requests           # jobs that do work
 *     deno task bench durable-peers --smoke                        # only shows that all of them work
 *
 * This file finds out which systems can run, installs the peers into `npm/`, and starts `rounds.ts` without a network.
 *
 * @module
 */

import { succeed, whyNoServer } from "../../.tools/postgres/binaries.ts";
import { optionsOf } from "./options.ts";
import { CONDA, NODE, NPM, type System } from "./systems.ts";

const HERE = import.meta.dirname!;
/** Temporal's command line, which contains its development server. */
const TEMPORAL = "temporalio-cli=1.7.0";

/**
 * Runs a command in a network namespace that has only loopback. Restate checks for updates and has no switch for that,
 * so names are resolved there too.
 */
const ISOLATED = [
  ...["unshare", "--net", "--mount", ...Deno.uid() === 0 ? [] : ["--map-current-user", "--keep-caps"]],
  "sh",
  "-ec",
  'ip link set lo up; for file in hosts resolv.conf; do mount -n --bind "$0/$file" "/etc/$file"; done; exec "$@"',
  `${HERE}/etc`,
];

if (Deno.build.os !== "linux") throw new Error(`Cannot compare on ${Deno.build.os}: it needs Linux`);
const options = optionsOf(Deno.args);
const noNamespace = await failureOf([...ISOLATED, "true"]);
const hasMicromamba = await failureOf(["micromamba", "--version"]) === undefined;

const systems: System[] = [];
for (const system of options.systems) {
  const why = await whyNot(system);
  if (why === undefined) systems.push(system);
  else console.log(`${system.title} is left out: ${why}`);
}
if (systems.length === 0) Deno.exit(1);

if (systems.some(({ isPeer }) => isPeer)) {
  console.error("Installing the peers");
  await succeed("npm", ["install", "--no-save", "--no-audit", "--ignore-scripts"], { cwd: NPM });
}
if (hasMicromamba && systems.some(({ id }) => id === "temporal")) {
  const channel = ["--override-channels", "--channel", "conda-forge"];
  await succeed("micromamba", ["create", "--yes", "--prefix", CONDA, ...channel, TEMPORAL]);
}
await succeed(Deno.execPath(), ["cache", ...["rounds", "cinema", "floor"].map((name) => `${HERE}/${name}.ts`)]);

const [command, ...args] = [
  ...noNamespace === undefined ? ISOLATED : [],
  // workerd keeps files open for each object.
  ...["sh", "-ec", 'ulimit -n "$(ulimit -Hn)"; exec "$@"', "sh"],
  ...[Deno.execPath(), "run", "--quiet", "--allow-all", `${HERE}/rounds.ts`],
  ...[...systems.map(({ id }) => id), ...options.parts, ...Deno.args.filter((arg) => arg.startsWith("--"))],
];
const env = { PATH: `${CONDA}/bin:${Deno.env.get("PATH")}`, DURABLE_PEERS_SMOKE: `${Deno.args.includes("--smoke")}` };
const rounds = new Deno.Command(command!, { args, env }).spawn();
for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, () => rounds.kill(signal));
Deno.exit((await rounds.status).code);

async function whyNot({ id, isPeer, isOnPostgres }: System): Promise<string | undefined> {
  if (isPeer && noNamespace !== undefined) return `no network namespace can be made for it (${noNamespace})`;
  if (
    isPeer && id !== "workerd" && await failureOf([NODE, "-e", "process.exit(+(parseInt(process.versions.node) < 26))"])
  ) {
    return "it needs Node.js 26 or later, on PATH or named in the variable NODE";
  }
  if (id === "temporal" && !hasMicromamba && await failureOf(["temporal", "--version"])) {
    return 'it needs "micromamba" on PATH, which installs its server from conda-forge, or "temporal" itself';
  }
  if (id.startsWith("bullmq") && await failureOf(["redis-server", "--version"])) {
    return 'it needs "redis-server" on PATH';
  }
  return isOnPostgres && whyNoServer();
}

/** Why a command fails; undefined if it succeeds. */
function failureOf([command, ...args]: readonly string[]): Promise<string | undefined> {
  return succeed(command!, args).then(() => undefined, (error: Error) => error.message.trim());
}
