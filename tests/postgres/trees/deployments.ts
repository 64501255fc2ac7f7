/**
 * The part of `deno task soak queues` without kills. Three replicas are replaced over and over, each time with a new
 * version and without the oldest, under long and quick jobs of many tenants with timeouts. No step may run twice, no
 * job may fail or be held, and no replica may stand idle beside the backlog. As a program, this file is a replica.
 *
 * @module
 */

import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { delay } from "@std/async";
import { Entities, workflow, type WorkflowContext } from "@cinema/cinema/durable";
import { ReleasedProcess } from "../../rolling/released_process.ts";
import { toLines } from "../../support/to_lines.ts";

const [SLOTS, TENANTS, BACKLOG] = [12, 200, 300];
const [QUICK_MS, LONG_MS, TIMEOUT_MS, IDLE_MS_MAX] = [40, 7_000, 25_000, 3_000];
/** Each replica then has about one long job when it closes. */
const LONG_EVERY_MS = 2_000;
/** How long a new replica may take to get its first shard, and the backlog to be worked off. */
const PATIENCE_MS = 120_000;

interface Job {
  readonly tenant: number;
  readonly ms: number;
}
const Jobs = workflow<Job, void>("job");
const UNFINISHED = { status: ["running", "undoing", "held"] } as const;

/** A line of the file to which all replicas append. */
interface Note {
  readonly what: "begin" | "end" | "close" | "held";
  readonly replica: string;
  readonly at: number;
  readonly step?: string;
}

async function serve([replica, url, ledger, bound, version]: string[]): Promise<void> {
  const note = (what: Note["what"], step?: string) =>
    Deno.writeTextFileSync(ledger!, `${JSON.stringify({ what, replica, at: Date.now(), step })}\n`, { append: true });
  const codeOf = (version: number) => async ({ ms }: Job, { key, step }: WorkflowContext<Job>) => {
    for (const [name, stepMs] of [["fetch", ms], ["store", QUICK_MS]] as const) {
      await step(`${name} ${version}`, async () => {
        note("begin", `${name} ${key}`);
        await delay(stepMs);
        note("end");
      });
    }
  };
  const entities = await Entities.open(url!, { listen: "127.0.0.1" });
  entities.events.pipeTo(new WritableStream({ write: ({ kind }) => void (kind === "held" && note(kind)) }));
  const previous = Number(version) - 1;
  entities.host(workflow(Jobs.name, codeOf(previous + 1)), {
    version: version!,
    older: { [previous]: codeOf(previous) },
    queue: { [bound!]: SLOTS, group: ({ tenant }) => tenant },
    timeout: TIMEOUT_MS,
  });
  console.log("ready");
  // The input also ends with the process that started this one.
  await toLines(Deno.stdin.readable)[Symbol.asyncIterator]().next();
  note("close");
  await entities.close({ timeout: 4 * LONG_MS });
  Deno.exit();
}

/** Keeps a backlog until `signal` aborts, and returns how many jobs it has started. */
async function feed(entities: Entities, signal: AbortSignal): Promise<number> {
  let count = 0;
  const start = (ms: number) => entities.at(Jobs, `${count}`).start({ tenant: count++ % TENANTS, ms });
  for (let longAt = 0; !signal.aborted; await delay(200)) {
    const missing = Math.min(BACKLOG - await entities.count(Jobs, UNFINISHED), 100);
    await Promise.all(Array.from({ length: missing }, () => start(QUICK_MS)));
    if (Date.now() < longAt) continue;
    longAt = Date.now() + LONG_EVERY_MS;
    await start(LONG_MS);
  }
  return count;
}

/** The longest time in which a replica has begun no step, between its first one and its close or `end`. */
function longestIdleMs(notes: readonly Note[], end: number): number {
  let longest = 0;
  for (const own of Map.groupBy(notes, ({ replica }) => replica).values()) {
    const until = own.find(({ what }) => what === "close")?.at ?? end;
    const times = own.filter(({ what, at }) => what === "begin" && at < until).map(({ at }) => at);
    for (const [n, at] of times.entries()) longest = Math.max(longest, (times[n + 1] ?? until) - at);
  }
  return longest;
}

async function until(what: string, isTrue: () => Promise<boolean>): Promise<void> {
  for (const end = Date.now() + PATIENCE_MS; !await isTrue(); await delay(500)) assert(Date.now() < end, what);
}

/** Deploys so many releases to the store at `url`, with `bound` as the option of the queue. */
export async function soakDeployments(url: string, bound: string, releases: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const ledger = stack.adopt(await Deno.makeTempFile(), (path) => Deno.remove(path));
  const readNotes = async (): Promise<Note[]> =>
    (await Deno.readTextFile(ledger)).split("\n").slice(0, -1).map((line) => JSON.parse(line));
  const entities = stack.use(await Entities.open(url, { listen: "127.0.0.1" }));
  const start = async (name: string, version: number) => {
    const place = { cwd: Deno.cwd(), program: import.meta.filename! };
    const replica = stack.use(new ReleasedProcess(place, name, url, ledger, bound, `${version}`));
    assertEquals(await replica.read(), "ready");
    return replica;
  };
  const replicas = await Promise.all(["a", "b", "c"].map((name) => start(`${name}1`, 1)));
  const enough = stack.adopt(new AbortController(), (controller) => controller.abort());
  const feeding = feed(entities, enough.signal);
  for (let version = 2; version < 2 + releases; version++) {
    await until(`Version ${version - 2} still has jobs`, async () => {
      return (await Array.fromAsync(entities.list(Jobs, UNFINISHED))).every((job) => job.version === `${version - 1}`);
    });
    for (const name of ["a", "b", "c"].map((name) => `${name}${version}`)) {
      replicas.push(await start(name, version));
      await until(`${name} gets no work`, async () => (await readNotes()).some(({ replica }) => replica === name));
      const leaving = replicas.shift()!;
      await leaving.ask("close");
      assert((await leaving.status).success);
    }
  }
  enough.abort();
  const [end, jobs] = [Date.now(), await feeding];
  await until("A job or a slot is lost", async () => {
    return await entities.count(Jobs, UNFINISHED) === 0 && (await entities.queue(Jobs)).groups.length === 0;
  });

  const notes = await readNotes();
  const steps = notes.flatMap(({ step }) => step ?? []);
  let [running, most] = [0, 0];
  for (const { what } of notes) most = Math.max(most, running += Number(what === "begin") - Number(what === "end"));
  const [done, idleMs] = [await entities.count(Jobs, { status: "done" }), longestIdleMs(notes, end)];
  console.log(
    `${3 * releases} replicas replaced: ${done} of ${jobs} jobs done in ${steps.length} steps, at most ${most} at a ` +
      `time (${bound} ${SLOTS}); the longest pause of a replica was ${idleMs} ms`,
  );
  assertEquals(notes.filter(({ what }) => what === "held"), []);
  assertEquals([done, steps.length, new Set(steps).size], [jobs, 2 * jobs, 2 * jobs]);
  assertLessOrEqual(most, SLOTS);
  assertLess(idleMs, IDLE_MS_MAX);
}

if (import.meta.main) await serve(Deno.args);
