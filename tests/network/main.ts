/**
 * Runs one ordinary workload on two nodes, in two processes and on real sockets, under a table of healthy conditions.
 * While both nodes are alive and within the documented limits, no message may fail or be reordered, no node may be
 * declared down, and memory must return.
 *
 * ```sh
 * deno task test:slow network                        # all rows, one after another
 * deno task test:slow network mbit2+up6m rtt300+key  # any conditions, joined by "+"
 * deno task test:slow network --jobs=3 --log         # three rows at a time, with the log of the nodes
 * ```
 *
 * @module
 */

import { deadline } from "@std/async";
import { kill } from "../../examples/support/kill.ts";
import { Authority } from "../support/certificates.ts";
import { toLines } from "../support/to_lines.ts";
import { BEYOND_LIMITS, type Conditions, conditionsOf, ROWS } from "./conditions.ts";
import { Direction, SlowProxy } from "./slow_proxy.ts";
import type { NodeSetup } from "./start_node.ts";

/** What the caller has seen. */
export interface Outcome {
  /** How often each thing happened that must not. */
  readonly breaches: Record<string, number>;
  readonly remarks: string[];
}

/** The time after which a row counts as hung. */
const ROW_MS_MAX = 180_000;

const NODE_FLAGS = ["--quiet", "--no-check", "--allow-net=127.0.0.1", "--v8-flags=--expose-gc"];

const jobs = Number(Deno.args.find((arg) => arg.startsWith("--jobs="))?.slice("--jobs=".length) ?? 1);
const named = Deno.args.filter((arg) => !/^--(jobs=[1-9]\d*|log)$/.test(arg));
const rows = (named.length > 0 ? named : ROWS).map((name) => ({ name, conditions: conditionsOf(name) }));

async function securityOf({ security }: Conditions): Promise<NodeSetup["security"]> {
  if (security === undefined) return {};
  if (security === "key") return { key: crypto.randomUUID().repeat(2) };
  const authority = await Authority.create("network");
  return { tls: { ...await authority.issue("node"), ca: authority.cert } };
}

async function play(conditions: Conditions): Promise<Outcome> {
  const [up, down] = [new Direction(conditions), new Direction(conditions)];
  using toWorker = new SlowProxy(up, down);
  using toCaller = new SlowProxy(down, up);
  const security = await securityOf(conditions);
  await using children = new AsyncDisposableStack();

  /** Runs a node behind a proxy, and returns the line that it prints after its port. */
  async function run(file: string, proxy: SlowProxy): Promise<string> {
    const setup: NodeSetup = { conditions, advertise: proxy.addr, seed: toWorker.addr, security };
    const args = ["run", ...NODE_FLAGS, import.meta.resolve(file), JSON.stringify(setup)];
    const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped", stderr: "piped" }).spawn();
    children.defer(async () => void await kill(child));
    const log = new Response(child.stderr).text();
    if (Deno.args.includes("--log")) log.then(console.error, reportError);
    const lines = toLines(child.stdout).getReader();
    const nextLine = async () => {
      const { value } = await deadline(lines.read(), ROW_MS_MAX);
      if (value === undefined) throw new Error(`${file} has crashed:\n${(await log).slice(-2_000)}`);
      return value;
    };
    proxy.target.resolve(Number(await nextLine()));
    return await nextLine();
  }

  await run("./worker.ts", toWorker);
  return JSON.parse(await run("./caller.ts", toCaller));
}

const counts = { passed: 0, "beyond a limit": 0, failed: 0 };
await Promise.all(Array.from({ length: jobs }, async () => {
  while (rows.length > 0) {
    const { name, conditions } = rows.shift()!;
    const startedAt = performance.now();
    const { breaches, remarks } = await play(conditions).catch((error) => ({ breaches: { [error]: 1 }, remarks: [] }));
    const lines = Object.entries(breaches).map(([what, count]) => `${count} x ${what}`);
    const verdict = lines.length === 0 ? "passed" : name in BEYOND_LIMITS ? "beyond a limit" : "failed";
    if (verdict === "beyond a limit") lines.unshift(BEYOND_LIMITS[name]!);
    counts[verdict]++;
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    console.log([`${name}: ${verdict}, in ${seconds} s`, ...remarks, ...lines].join("\n    "));
  }
}));
console.log(Object.entries(counts).map(([verdict, count]) => `${count} ${verdict}`).join(", "));
Deno.exit(counts.failed === 0 ? 0 : 1);
