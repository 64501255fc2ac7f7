// The actors by key of a node that wakes from a pause.

import { assertEquals, assertLess } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../mod.ts";
import { Entities, entity, MemoryStore } from "../../src/durable/mod.ts";
import { recordLog } from "../support/recorded_log.ts";

const KEYS: readonly string[] = Array.from({ length: 12 }, (_, n) => `key-${n}`);

class Note extends MethodActor {
  static handover = (note: Note): string => note.#text;
  #text: string;
  constructor(text = "") {
    super();
    this.#text = text;
  }
  /** Returns the previous text. */
  replace({ text }: { text: string }): string {
    const previous = this.#text;
    this.#text = text;
    return previous;
  }
}
const Notes = entity<Note>("note");

/** Pauses one of three hosts, replaces all texts near the end of the pause, and reads them after it. */
async function play(pauseMs: number) {
  using log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(new ActorSystem(process), { node });
      entities.hostInMemory(Notes, (_key, text?: string) => new Note(text), { handover: Note.handover });
      return { node, entities };
    });
  const a = await start("a");
  const b = await start("b");
  await start("c");
  const replaceAll = (text: string) => Promise.all(KEYS.map((key) => ask(a.entities.at(Notes, key)).replace({ text })));
  await sim.advance(5_000);
  await sim.run(replaceAll("old"));

  sim.pause("c", pauseMs);
  await sim.advance(pauseMs - 1);
  const wasDown = [a, b].some(({ node }) => node.members.some(({ status }) => status === "down"));
  const replaced = replaceAll("new").catch(() => "A call to a discarded actor may fail");
  await sim.advance(20_000);
  await replaced;
  const texts = [...new Set(await sim.run(replaceAll("")))].sort();
  const running = sim.running;
  await sim.run(Promise.all([a, b].map(({ entities }) => entities.system.shutdown())));
  for (const host of running) sim.crash(host);
  return { wasDown, texts, isLossLogged: log.records.some(({ code }) => code === "state-lost") };
}

Deno.test("a node that was declared down in a pause discards its states, and logs that", async () => {
  assertEquals(await play(30_000), { wasDown: true, texts: ["new"], isLossLogged: true });
});

Deno.test("a node keeps its states through a pause that does not get it declared down", async () => {
  assertEquals(await play(3_000), { wasDown: false, texts: ["new"], isLossLogged: false });
});

/** Saves its text every 10 s, and when it stops. */
class Draft extends MethodActor {
  readonly #save: (text: string) => void;
  #text = "";
  constructor(save: (text: string) => void) {
    super();
    this.#save = save;
  }
  write({ text, isSavedOften }: { text: string; isSavedOften: boolean }, ctx: ContextOf<Draft>): void {
    this.#save(this.#text = text);
    if (isSavedOften) ctx.runInterval(10_000, { type: "save" });
  }
  read(): string {
    return this.#text;
  }
  save(): void {
    this.#save(this.#text);
  }
  override stopped(): void {
    this.save();
  }
}
const Drafts = entity<Draft>("draft");

/** Starts two hosts of drafts, and writes "old" to all keys. */
async function startDrafts(sim: Simulation, store?: MemoryStore) {
  const saves: string[] = [];
  const all: Entities[] = [];
  for (const host of ["a", "b"]) {
    await sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const options = { node, ...store && { store: process.reach(store) } };
      const entities = await Entities.open(new ActorSystem(process), options);
      entities.hostInMemory(Drafts, () => new Draft((text) => saves.push(text)), { idleTimeout: 35_000 });
      all.push(entities);
    });
  }
  const drafts = KEYS.map((key) => ask(all[0]!.at(Drafts, key)));
  const write = (text: string) =>
    sim.run(Promise.all(drafts.map((draft, at) => draft.write({ text, isSavedOften: at % 2 === 0 }))));
  await sim.advance(5_000);
  await write("old");
  return { saves, write, read: () => sim.run(Promise.all(drafts.map((draft) => draft.read()))) };
}

for (const store of [undefined, new MemoryStore({ shards: 8 })]) {
  Deno.test(`overdue timers of a woken node save no old state, ${store ? "with" : "without"} a store`, async () => {
    using _log = recordLog();
    const sim = new Simulation({ seed: 1 });
    const { saves, write } = await startDrafts(sim, store);
    sim.pause("b", 40_000);
    await sim.advance(30_000);
    await write("new");
    saves.length = 0;
    await sim.advance(20_000);
    assertEquals(new Set(saves), new Set(["new"]));
  });
}

Deno.test("a node keeps its states through a partition, although it has stalled for a moment", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const { read } = await startDrafts(sim);
  const { heal } = sim.partition(["a"], ["b"]);
  await sim.advance(12_000);
  sim.pause("a", 2_500);
  await sim.advance(3_000);
  heal();
  await sim.advance(12_000);
  assertEquals(new Set(await read()), new Set(["old"]));
});

Deno.test("a woken node that was not declared down answers without a further delay", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const { read } = await startDrafts(sim);
  for (const host of ["a", "b"]) sim.pause(host, 20_000);
  await sim.advance(20_001);
  const wokeAt = sim.now;
  assertEquals(new Set(await read()), new Set(["old"]));
  assertLess(sim.now - wokeAt, 100);
});
