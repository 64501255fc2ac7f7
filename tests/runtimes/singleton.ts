// The singleton of the page "Cluster sharding", in real processes and in threads.

import { assertEquals, assertGreater } from "@std/assert";
import { until } from "../support/patience.ts";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/**
 * An outbox in a file, whose lines have the number of a mail and its node. Two jobs that overlap send the same mail. A
 * job takes longer than the pause between two polls, so one is always running when a node joins or leaves.
 */
const OUTBOX = `import { appendFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

const sent = () => readFileSync("sent.txt", "utf8").split("\\n").slice(0, -1);
async function send(id: string): Promise<void> {
  const mail = sent().length;
  await sleep(1_500);
  appendFileSync("sent.txt", mail + " " + id + "\\n");
}`;

const MAIN_THREAD = `import { writeFileSync } from "node:fs";
import { SupervisorStrategy } from "@cinema/cinema";
import { Threads } from "@cinema/cinema/threads";
import { Mailers } from "./mailer_threads.ts";
${OUTBOX}

async function sendsMore(): Promise<void> {
  for (const count = sent().length + 2; sent().length < count;) await sleep(20);
}
await using threads = await Threads.start(Mailers, { count: 3, strategy: SupervisorStrategy.restart(3, 600_000) });
await sendsMore();
threads.terminate(sent().at(-1)!.split(" ")[1]!);
await sendsMore();
writeFileSync("fail", "");
while (existsSync("fail")) await sleep(20);
await sendsMore();`;

/** The imports of the recipe, and its part that follows the setup of the node. */
async function recipe(): Promise<{ imports: string; code: string }> {
  const block = blocks(await read("examples/guide/actors/cluster_sharding.md"), "ts")
    .find((code) => code.includes("sendNextMail"))!;
  return { imports: block.slice(0, block.indexOf("declare ")), code: block.slice(block.indexOf("class Mailer")) };
}

async function sentIn(project: Project): Promise<{ mail: number; id: string }[]> {
  const lines = (await Deno.readTextFile(`${project.folder}/sent.txt`)).split("\n").slice(0, -1);
  return lines.map((line) => ({ mail: parseInt(line), id: line.split(" ")[1]! }));
}

async function assertEachSentOnce(project: Project): Promise<void> {
  const sent = await sentIn(project);
  assertEquals(sent.map(({ mail }) => mail), [...sent.keys()], JSON.stringify(sent));
}

/** Replaces three processes one at a time. A process shuts down when a file has its id as the name. */
export async function testSingletonInProcesses(project: Project): Promise<void> {
  const { imports, code } = await recipe();
  await project.write({
    "sent.txt": "",
    "mailer.ts": `${imports}import { ActorSystem } from "@cinema/cinema";
      import { ClusterNode } from "@cinema/cinema/cluster";
      ${OUTBOX}
      const [id, ...seeds] = process.argv.slice(2);
      const sendNextMail = () => send(id);
      const system = new ActorSystem();
      const node = new ClusterNode(id, "127.0.0.1:0");
      await node.join(seeds);
      const entities = await Entities.open(system, { node });
      ${code}
      console.log("Listening at " + node.addr + ".");
      while (!existsSync(id)) await sleep(20);
      await entities.close();
      await node.leave();
      await system.shutdown();
      console.log("Ended.");`,
  });
  await using processes = new AsyncDisposableStack();
  const running = new Map<string, { readonly addr: string; output(): string }>();
  const sendsMore = async (): Promise<void> => {
    const { length } = await sentIn(project);
    await until(async () => (await sentIn(project)).length >= length + 2, "Two more mails are sent");
  };
  const start = async (id: string): Promise<void> => {
    const seeds = [...running.values()].map(({ addr }) => addr).join(" ");
    const { output } = processes.use(project.serve(`${project.runtime.run} mailer.ts ${id} ${seeds}`));
    const [, addr] = await until(() => /Listening at (\S+:\d+)\./.exec(output()), `${id} has joined`);
    running.set(id, { addr: addr!, output });
  };

  const numbers = [1, 2, 3];
  for (const n of numbers) await start(`old-${n}`);
  await sendsMore();
  for (const n of numbers) {
    const id = `old-${n}`;
    await project.write({ [id]: "" });
    await until(() => running.get(id)!.output().includes("Ended."), `${id} has ended`);
    running.delete(id);
    await start(`new-${n}`);
    await sendsMore();
  }
  await assertEachSentOnce(project);
  assertGreater(new Set((await sentIn(project)).map(({ id }) => id)).size, 1);
}

/** Starts three threads together. Then the working thread is killed, and a job fails. */
export async function testSingletonInThreads(project: Project): Promise<void> {
  const { imports, code } = await recipe();
  await project.write({
    "sent.txt": "",
    "mailer_main.ts": MAIN_THREAD,
    "mailer_threads.ts": `${imports}import { threadModule } from "@cinema/cinema/threads";
      ${OUTBOX}
      export const Mailers = threadModule(import.meta.url, async ({ system, node, use }) => {
        const entities = use(await Entities.open(system, { node }));
        async function sendNextMail(): Promise<void> {
          await send(node.id);
          if (!existsSync("fail")) return;
          rmSync("fail");
          throw new Error("The mail server is down");
        }
        ${code}
      });`,
  });
  await project.run("mailer_main.ts");
  await assertEachSentOnce(project);
}
