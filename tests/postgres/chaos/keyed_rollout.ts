/**
 * Three hosts of a kind with default options are replaced one by one under load, with and without PostgreSQL. Their
 * actors also fail and stop themselves. No key may have two actors, and no tell may be lost, doubled or overtaken.
 * It is a part of `deno task test:slow processes`.
 *
 * @module
 */

import { assertEquals, assertGreater } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, ask, type ContextOf, MethodActor, setLogger, tell } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { ReleasedProcess } from "../../rolling/released_process.ts";
import { toLines } from "../../support/to_lines.ts";

const PROGRAM = "tests/postgres/chaos/keyed_rollout.ts";
const KEYS = Array.from({ length: 24 }, (_, n) => `key-${n}`);
const BURST_EVERY_MS = 200;
const BURST_LENGTH = 4;

/** How long `stopped` keeps its lock, so that a next actor that starts too early meets it. */
const UNLOCK_DELAY_MS = 50;

/** Holds a lock file while it lives, and appends the number of each note to the file of its key. */
class Journal extends MethodActor {
  readonly #path: string;

  constructor(path: string) {
    super();
    this.#path = path;
    try {
      Deno.writeTextFileSync(`${path}.lock`, "", { createNew: true });
    } catch {
      this.#append("overlap");
    }
  }

  async note({ n }: { n: number }, ctx: ContextOf<Journal>): Promise<void> {
    await delay(10);
    this.#append(`${n}`);
    if (n % 13 === 0) throw new Error("This failure is intended");
    if (n % 17 === 0) ctx.stop();
  }

  pid(): number {
    return Deno.pid;
  }

  override async stopped(): Promise<void> {
    await delay(UNLOCK_DELAY_MS);
    await Deno.remove(`${this.#path}.lock`);
  }

  #append(line: string): void {
    Deno.writeTextFileSync(this.#path, `${line}\n`, { append: true });
  }
}
const Journals = entity<Journal>("journal");

/** Joins through the URL of a database or the address of a seed, or else forms a cluster. */
async function join(way: string | undefined, stack: AsyncDisposableStack): Promise<Entities> {
  if (way?.startsWith("postgres")) return stack.use(await Entities.open(way, { listen: "127.0.0.1" }));
  const system = stack.use(new ActorSystem());
  const node = stack.use(new ClusterNode(`node-${Deno.pid}`, "127.0.0.1:0"));
  await node.join(way === undefined ? [] : [way]);
  return stack.use(await Entities.open(system, { node }));
}

/** A host that closes at the first line of its input. */
async function serve([way, folder]: string[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const entities = await join(way, stack);
  entities.hostInMemory(Journals, (key) => new Journal(`${folder}/${key}`));
  console.log("ready");
  await toLines(Deno.stdin.readable)[Symbol.asyncIterator]().next();
}

/** Sends bursts of numbered tells to all keys until `work` has ended. Returns how many each key got. */
async function underLoad(entities: Entities, work: Promise<void>): Promise<number> {
  const tells: Promise<string>[] = [];
  let count = 0;
  const timer = setInterval(() => {
    for (let left = BURST_LENGTH; left > 0; left--) {
      const n = ++count;
      for (const key of KEYS) tells.push(tell(entities.at(Journals, key)).note({ n }));
    }
  }, BURST_EVERY_MS);
  await work.finally(() => clearInterval(timer));
  assertEquals(new Set(await Promise.all(tells)), new Set(["sent"]));
  return count;
}

async function rollOut(url: string | undefined): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const entities = await join(url, stack);
  const start = async (): Promise<ReleasedProcess> => {
    const host = stack.use(new ReleasedProcess({ cwd: ".", program: PROGRAM }, url ?? entities.node!.addr, folder));
    assertEquals(await host.read(), "ready");
    return host;
  };
  const close = async (host: ReleasedProcess): Promise<void> => {
    await host.ask("close");
    assertEquals((await host.status).code, 0);
  };
  const hosts = [await start(), await start(), await start()];
  const replaceAll = async (): Promise<void> => {
    for (const old of hosts.splice(0)) {
      await delay(1_500);
      hosts.push(await start());
      await delay(1_500);
      await close(old);
    }
  };
  const count = await underLoad(entities, replaceAll());
  // Each reply follows the last tell to its key.
  const pids = await Promise.all(KEYS.map((key) => ask(entities.at(Journals, key)).pid({}, { timeout: 30_000 })));
  for (const host of hosts) await close(host);

  const expected = Array.from({ length: count }, (_, n) => `${n + 1}\n`).join("");
  for (const key of KEYS) assertEquals(await Deno.readTextFile(`${folder}/${key}`), expected, `The journal of ${key}`);
  assertGreater(new Set(pids).size, 1);
  console.log(`ok: ${count * KEYS.length} tells in a deployment ${url === undefined ? "without" : "with"} a store`);
}

async function check(): Promise<void> {
  await rollOut(undefined);
  await using server = await PostgresServer.start();
  await rollOut(server.url);
}

setLogger(() => {});
await (Deno.args.length > 0 ? serve(Deno.args) : check());
Deno.exit();
