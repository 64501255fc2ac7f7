// The actors by key of a node without a store that wakes from a pause.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../cluster/testing/mod.ts";
import { ActorSystem, ask, MethodActor } from "../../mod.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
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
