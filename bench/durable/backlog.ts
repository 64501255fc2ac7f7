/**
 * What a backlog costs: workflows of two steps pile up on SQLite while their service hangs, and then drain. It can
 * compare with the library in another checkout.
 *
 * ```sh
 * deno task bench backlog [workflows = 100000] [the folder of another checkout]
 * ```
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { Entities, workflow } from "@cinema/cinema/durable";
import { delay } from "@std/async";

const STEP_MS = 5;
const STARTERS = 250;

type Figures = Record<"heap, MB" | "drained a second" | "drained a CPU second", number>;

async function measure(count: number, path: string): Promise<Figures> {
  const [service, drained] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let [started, done] = [0, 0];
  const Hooks = workflow("hook", async (_: string, { step }) => {
    await step("deliver", () => service.promise.then(() => delay(STEP_MS)), { timeout: Infinity });
    await step("confirm", async () => {
      await delay(STEP_MS);
      if (++done === count) drained.resolve();
    });
  });
  await using entities = await Entities.open(path);
  entities.host(Hooks);
  await Promise.all(Array.from({ length: STARTERS }, async () => {
    while (started < count) await entities.at(Hooks, `${started++}`).start("x".repeat(100), { timeout: Infinity });
  }));
  await delay(1_000);
  (globalThis as unknown as { gc(): void }).gc();
  const [{ heapUsed }, cpuBefore, before] = [Deno.memoryUsage(), cpuUsage(), performance.now()];
  service.resolve();
  await drained.promise;
  // The steps may be far ahead of the store.
  while ((await Array.fromAsync(entities.list(Hooks, { status: "running", limit: 1 }))).length > 0) await delay(50);
  const { user, system } = cpuUsage(cpuBefore);
  return {
    "heap, MB": Math.round(heapUsed / 1e6),
    "drained a second": Math.round(count / (performance.now() - before) * 1e3),
    "drained a CPU second": Math.round(count / (user + system) * 1e6),
  };
}

async function measureIn(tree: string, count: string): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
  const flags = ["--quiet", "--v8-flags=--expose-gc", "--allow-read", "--allow-write", `--config=${tree}/deno.json`];
  const args = ["run", ...flags, import.meta.filename!, count, tree, `${folder}/store.db`];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (!success) throw new Error(`Cannot measure the backlog in ${tree}`);
  return JSON.parse(new TextDecoder().decode(stdout));
}

const [count = "100000", other, path] = Deno.args;
if (path !== undefined) console.log(JSON.stringify(await measure(Number(count), path)));
else console.table({ here: await measureIn(".", count), ...other && { other: await measureIn(other, count) } });
