// A rolling deployment of three replicas on PostgreSQL, under load, by SIGTERM with a grace period of 5 s.

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { until } from "../support/patience.ts";
import { toLines } from "../support/to_lines.ts";
import { read } from "./pages.ts";
import type { Project } from "./project.ts";

const GRACE_MS = 5_000;
const ROUTES = ["add", "visit", "job", "mail"];

interface Replica {
  readonly port: string;
  /** Stops the replica as a platform does, and returns its exit code. */
  stop(): Promise<number>;
}

async function startReplica({ env, folder: cwd, runtime }: Project, url: string): Promise<Replica> {
  const command = runtime.name === "Deno" ? "deno run --allow-all" : runtime.run;
  const args = ["-c", `exec ${command} replica.mjs "$0"`, url];
  const child = new Deno.Command("sh", { args, env, cwd, stdout: "piped" }).spawn();
  const lines = toLines(child.stdout).getReader();
  const { value: port = "" } = await lines.read();
  await lines.cancel();
  let stopped: Promise<number> | undefined;
  async function stop(): Promise<number> {
    child.kill("SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), GRACE_MS);
    return (await child.status.finally(() => clearTimeout(timer))).code;
  }
  return { port, stop: () => stopped ??= stop() };
}

async function call({ port }: Replica, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/${path}`);
  const text = await response.text();
  assert(response.ok, `${path}: ${text}`);
  return text;
}

/** Replaces each replica, and checks that every call was answered, and has had its effect once. */
export async function testDeployment(project: Project, url: string): Promise<void> {
  await project.write({ "replica.mjs": await read("tests/runtimes/replica_program.js") });
  await using stack = new AsyncDisposableStack();
  const start = async () => stack.adopt(await startReplica(project, url), async (replica) => void await replica.stop());
  const serving = [await start(), await start(), await start()];

  const answered = Object.fromEntries(ROUTES.map((route) => [route, 0]));
  const failures: string[] = [];
  const open = new Map<Replica, Set<Promise<unknown>>>();
  let isLoaded = true;
  stack.defer(() => void (isLoaded = false));
  const loads = ROUTES.map(async (route) => {
    for (let n = 0; isLoaded; n++) {
      const replica = serving[n % serving.length]!;
      const answer = call(replica, `${route}/${n}`).then(
        () => answered[route]!++,
        (error) => failures.push(`${error}`),
      );
      open.set(replica, (open.get(replica) ?? new Set()).add(answer));
      await Promise.all([answer, delay(50)]);
    }
  });

  const exitCodes: number[] = [];
  for (let replaced = 0; replaced < 3; replaced++) {
    serving.push(await start());
    await delay(2_500);
    const old = serving.shift()!;
    await Promise.all(open.get(old) ?? []); // as a load balancer lets its requests finish
    exitCodes.push(await old.stop());
  }
  isLoaded = false;
  await Promise.all(loads);
  await until(async () => Number(await call(serving[0]!, "count/job")) >= answered["job"]!);
  exitCodes.push(...await Promise.all(serving.map((replica) => replica.stop())));

  const reader = await start();
  const stored: Record<string, number> = {};
  for (const route of ROUTES) stored[route] = Number(await call(reader, `count/${route}`));
  assertEquals({ exitCodes, failures, stored }, { exitCodes: Array(6).fill(0), failures: [], stored: answered });
}
