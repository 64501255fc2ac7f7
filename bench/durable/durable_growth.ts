/**
 * Growth of a store: what an event costs to store, to read again, to export, to import, to copy and to compact when
 * there are ten and a hundred times as many. Takes minutes, so it is a task of its own, `deno task
 * bench durable-growth`.
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, SqliteStore } from "@cinema/cinema/durable";
import { expectHandled, isSmoke, times } from "../support/compare.ts";

const EVENTS = isSmoke ? [500] : [10_000, 100_000, 1_000_000];
/** Events of each actor: few, as most have, and many, so that there are snapshots that can take their place. */
const SHAPES = [10, 250];
/** Actors that are read and written to. */
const SAMPLE = times(1_000, 10);
/** Events that are added to a store that has all the others. */
const APPENDED = times(50_000, 100);

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
class Total {
  total = 0;
  added({ n }: { n: number }): void {
    this.total += n;
  }
}
const Counters = entity<Add>("counter");
class Counter extends DurableActor<Add, Total> {
  add({ n }: Add): number {
    if (n !== 0) this.persist({ type: "added", n });
    return this.state.total;
  }
}

/** A store of that size as it would be exported. Every second actor has a snapshot, so that its events can go. */
function* linesOf(actors: number, each: number): Generator<string> {
  yield '{"format":"cinema-durable","version":1}';
  for (let key = 0; key < actors; key++) {
    const about = `{"kind":"counter","key":"${key}"`;
    yield `${about},"state":{"total":0},"seq":0,"version":0}`;
    if (key % 2 === 1) yield `${about},"snapshot":{"total":${each}},"seq":${each},"version":0}`;
  }
  for (let seq = 1; seq <= each; seq++) {
    for (let key = 0; key < actors; key++) {
      yield `{"kind":"counter","key":"${key}","event":"added","seq":${seq},"at":0,"version":0,"data":{"n":1}}`;
    }
  }
  yield '{"end":true}';
}

/** Lines as bytes, many at a time. */
function streamOf(lines: Iterator<string>): ReadableStream<Uint8Array> {
  const encoder = new TextEncoder();
  return new ReadableStream({
    pull(controller) {
      let text = "";
      for (let line = 0; line < 1_000; line++) {
        const { value, done } = lines.next();
        if (done) return text === "" ? controller.close() : controller.enqueue(encoder.encode(text));
        text += `${value}\n`;
      }
      controller.enqueue(encoder.encode(text));
    },
  });
}

/**
 * The work of all threads in µs for each of `count`: others who use the machine do not change it much, as they change
 * the time.
 */
async function measure(count: number, act: () => Promise<unknown>): Promise<number> {
  const before = cpuUsage();
  await act();
  const { user, system } = cpuUsage(before);
  return (user + system) / count;
}

async function row(folder: string, events: number, each: number): Promise<void> {
  const actors = Math.ceil(events / each);
  await using store = await SqliteStore.open(`${folder}/store.db`);
  const imported = await measure(events, () => store.import(streamOf(linesOf(actors, each))));
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  entities.host(Counters, () => new Counter(new Total()));
  const some = Array.from(
    { length: Math.min(SAMPLE, Math.ceil(actors / 2)) },
    (_, at) => entities.at(Counters, `${2 * at}`),
  );
  const send = async (n: number, expected: number) => {
    for (const total of await Promise.all(some.map((actor) => actor.send({ type: "add", n }, { timeout: Infinity })))) {
      expectHandled(total, expected);
    }
  };
  const recovered = await measure(some.length * each, () => send(0, each));
  const rounds = Math.ceil(APPENDED / some.length);
  const appended = await measure(some.length * rounds, async () => {
    for (let round = 1; round <= rounds; round++) await send(1, each + round);
  });
  const results = [
    imported,
    recovered,
    appended,
    await measure(events, () => store.export().pipeTo(new WritableStream())),
    await measure(events, () => store.backup(`${folder}/copy.db`)),
    await measure(events, () => store.compact({ onlyDeleted: false })),
  ];
  const cells = [events, actors, ...results.map((us) => us.toFixed(1))].map((cell) => `${cell}`.padStart(7));
  console.log(`| ${cells.join(" | ")} |`);
}

console.log("Work in µs for each event\n");
console.log("|  events |  actors |  import | recover |  append |  export |    copy | compact |");
console.log("| ------- | ------- | ------- | ------- | ------- | ------- | ------- | ------- |");
for (const each of SHAPES) {
  for (const events of EVENTS) {
    const folder = await Deno.makeTempDir({ prefix: "cinema-" });
    try {
      await row(folder, events, each);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  }
}
