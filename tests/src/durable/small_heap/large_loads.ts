/**
 * Loads whose values together exceed a heap of 256 MB. `large_values.ts` runs each phase of a load in a process
 * of its own, with the arguments: the store, the name of the load, its count, and `fill` or `run`.
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { observer } from "../../../../src/observer/mod.ts";
import { ask } from "../../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "../../../../src/durable/mod.ts";

/** One phase of a workload. It throws if a result is wrong. */
type Phase = (entities: Entities, count: number) => Promise<unknown>;

/** `fill` prepares the store in a large heap, and `run` is what is measured. */
export interface Load {
  readonly count: number;
  readonly fill?: Phase;
  readonly run: Phase;
}

const PATIENT = { timeout: 300_000 };
const text = (length: number): string => randomBytes(length / 2).toString("hex");

/** Large values come in runs among small ones, which misleads any estimate from the values before. */
const mixed = (large: number) => (n: number): number => Math.floor(n / 400) % 2 === 0 ? 100 : large;

/** Keys sort like their numbers, so a restart meets the values in the same order. */
const keyOf = (n: number): string => `${n}`.padStart(6, "0");

async function each(count: number, width: number, act: (key: string, n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: width }, async () => {
    for (let n; (n = next++) < count;) await act(keyOf(n), n);
  }));
}

function check(isRight: boolean): void {
  if (!isRight) throw new Error("A result is wrong");
}

let reminded = 0;

class Document extends DurableMethodActor<{ text: string; edits: number; points?: number[][] }> {
  save({ text, remindAt }: { text: string; remindAt?: number }, ctx: DurableContextOf<Document>): void {
    this.state.text = text;
    if (remindAt !== undefined) ctx.runLater(Math.max(0, remindAt - ctx.now), { type: "remind" });
  }
  remind(): void {
    this.state.edits++;
    reminded++;
  }
  draw(): void {
    this.state.points = Array.from({ length: 12_500 }, (_, n) => [10 + n % 90, 10 + n % 89]);
  }
  length(): number {
    return this.state.text.length;
  }
}
const Documents = entity<Document>("document");

function hostDocuments(entities: Entities) {
  entities.host(Documents, () => new Document({ text: "", edits: 0 }));
  return (key: string) => ask(entities.at(Documents, key));
}

function idleStates(count: number, lengthOf: (n: number) => number): Load {
  return {
    count,
    async run(entities, count) {
      const at = hostDocuments(entities);
      await each(count, 1, (key, n) => at(key).save({ text: text(lengthOf(n)) }, PATIENT));
      await each(count, 500, async (key, n) => check(await at(key).length({}, PATIENT) === lengthOf(n)));
    },
  };
}

function backlog(count: number, lengthOf: (n: number) => number, maxSteps: number): Load {
  const Jobs = workflow<string, number>("job");
  return {
    count,
    async fill(entities, count) {
      entities.host(Jobs, (_, { step }) => step("upload", () => new Promise<number>(() => {})), { maxSteps });
      await each(count, 8, (key, n) => entities.at(Jobs, key).start(text(lengthOf(n)), PATIENT));
    },
    async run(entities, count) {
      const done = new Set<string>();
      const upload = (key: string, file: string) => pause(maxSteps * 2).then(() => (done.add(key), file.length));
      entities.host(Jobs, (file, { key, step }) => step("upload", () => upload(key, file)), { maxSteps });
      while (done.size < count) await pause(100);
    },
  };
}

/** Workflows that have read `pages` pages of 1 MB, and wait for a message. */
function waiting(count: number, pages: number, read: (entities: Entities, count: number) => Promise<void>): Load {
  const host = (entities: Entities) =>
    entities.host(Reviews, async (_, { step, receive }) => {
      for (let page = 0; page < pages; page++) await step(`page ${page}`, () => text(1_000_000));
      await receive("approve");
    });
  return {
    count,
    async fill(entities, count) {
      host(entities);
      await each(count, 4, async (key) => {
        await entities.at(Reviews, key).start(undefined, PATIENT);
        while ((await entities.at(Reviews, key).status(PATIENT)).waits === undefined) await pause(10);
      });
    },
    run: (entities, count) => (host(entities), read(entities, count)),
  };
}
const Reviews = workflow<void, void, { type: "approve" }>("review");

const statuses = (width: number) => (entities: Entities, count: number) =>
  each(count, width, async (key) => check((await entities.at(Reviews, key).status()).waits !== undefined));

/** The workloads, by name. */
export const LOADS: Readonly<Record<string, Load>> = {
  "backlog of 400 KB": backlog(800, () => 400_000, 5),
  "backlog of 400 KB, 100 steps at once": backlog(800, () => 400_000, 100),
  "backlog, mixed": backlog(1_600, mixed(400_000), 5),
  "idle states of 200 KB": idleStates(600, () => 200_000),
  "idle states, mixed": idleStates(2_400, mixed(200_000)),
  "idle states of 100 KB in small arrays": {
    count: 600,
    fill(entities, count) {
      const at = hostDocuments(entities);
      return each(count, 8, (key) => at(key).draw({}, PATIENT));
    },
    async run(entities, count) {
      const at = hostDocuments(entities);
      await each(count / 3, 1, (key) => at(key).length({}, PATIENT));
      await each(count, 500, (key) => at(key).length({}, PATIENT));
    },
  },
  "due timers of states of 400 KB": {
    count: 800,
    fill(entities, count) {
      const at = hostDocuments(entities);
      Document.prototype.remind = () => check(false);
      return each(count, 8, (key) => at(key).save({ text: text(400_000), remindAt: 0 }, PATIENT));
    },
    async run(entities, count) {
      hostDocuments(entities);
      while (reminded < count) await pause(100);
    },
  },
  "queued jobs of 300 KB": {
    count: 1_000,
    async run(entities, count) {
      const Scans = workflow("scan", (document: string, { step }) => step("scan", () => document.length));
      entities.host(Scans, { queue: { concurrency: 5 } });
      await entities.pauseQueue(Scans);
      await each(count, 1, (key) => entities.at(Scans, key).start(text(300_000), PATIENT));
      await entities.resumeQueue(Scans);
      await each(count, 1, async (key) => check(await entities.at(Scans, key).result() === 300_000));
    },
  },
  "statuses of 1 MB": waiting(300, 1, statuses(1)),
  "statuses of 1 MB, all at once": waiting(300, 1, statuses(300)),
  "observer over 3 MB": waiting(100, 3, async (entities) => {
    const token = crypto.randomUUID();
    const page = observer(entities.system, { token });
    const headers = { authorization: `Bearer ${token}` };
    for (let second = 0; second < 12; second++, await pause(1_000)) {
      check((await page(new Request("http://127.0.0.1/state", { headers }))).ok);
    }
  }),
  "children that return 500 KB": {
    count: 150,
    async run(entities, count) {
      const Pages = workflow("page", (_: void, { step }) => step("render", () => pause(20).then(() => text(500_000))));
      const Books = workflow("book", async (_: void, { call }) => {
        const pages = await Promise.all(Array.from({ length: count }, (_, n) => call(Pages, keyOf(n), undefined)));
        return pages.reduce((length, page) => length + page.length, 0);
      });
      entities.host(Pages);
      entities.host(Books);
      await entities.at(Books, "book").start(undefined, PATIENT);
      check(await entities.at(Books, "book").result() === count * 500_000);
    },
  },
  "jobs that return 500 KB": {
    count: 800,
    async run(entities, count) {
      const service = Promise.withResolvers<void>();
      const render = () => service.promise.then(() => pause(20)).then(() => text(500_000));
      const Pages = workflow("page", async (_: void, { step }) => (await step("render", render)).length);
      entities.host(Pages);
      await each(count, 100, (key) => entities.at(Pages, key).start(undefined, PATIENT));
      service.resolve();
      await each(count, 100, async (key) => check(await entities.at(Pages, key).result() === 500_000));
    },
  },
  "200 states of 200 KB, read in rotation": {
    count: 20_000,
    async run(entities, count) {
      const at = hostDocuments(entities);
      await each(200, 1, (key) => at(key).save({ text: text(200_000) }, PATIENT));
      await each(count, 20, (_, n) => at(keyOf(n % 200)).length({}, PATIENT));
    },
  },
};

if (import.meta.main) {
  const [store, name, count, phase] = process.argv.slice(2) as [string, string, string, "fill" | "run"];
  await LOADS[name]![phase]!(await Entities.open(store), Number(count));
  const { user, system } = process.cpuUsage();
  console.log(JSON.stringify({ "CPU, s": Math.round((user + system) / 1e5) / 10, "resident, MB": peakResidentMb() }));
  process.exit();
}

/** The peak resident memory, or the current one on runtimes that do not report the peak. */
function peakResidentMb(): number {
  return Math.round((process.resourceUsage?.().maxRSS * 1_024 || process.memoryUsage().rss) / 2 ** 20);
}
