// Plays each case of the table on the page "Cluster sharding", and describes what happens in the table's words.

import { assertEquals, assertGreater } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../mod.ts";
import { Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { needs } from "../../support/permissions.ts";
import { recordLog } from "../../support/recorded_log.ts";

needs("read");

const KEYS: readonly string[] = Array.from({ length: 16 }, (_, n) => `key-${n}`);

interface Setup {
  readonly hasHandover?: boolean;
  readonly hasStore?: boolean;
}

interface Reply {
  readonly key: string;
  readonly host: string;
  readonly notes: string[];
}

class Notebook extends MethodActor {
  static handover = (notebook: Notebook): string[] => notebook.#state.notes;
  readonly #state: Reply;
  readonly #living: Set<Reply>;
  constructor(state: Reply, living: Set<Reply>) {
    super();
    this.#state = state;
    this.#living = living.add(state);
  }
  write({ notes }: { notes: string[] }): Reply {
    this.#state.notes.push(...notes);
    return structuredClone(this.#state);
  }
  /** A slow hook makes an overlap visible. */
  override async stopped(ctx: ContextOf<Notebook>): Promise<void> {
    await new Promise<void>((resolve) => ctx.system.clock.schedule(800, resolve));
    this.#living.delete(this.#state);
  }
}
const Notebooks = entity<Notebook>("notebook");

/** Three hosts whose keys have the note "old". Each event happens to the node c. */
class Scene implements AsyncDisposable {
  readonly sim: Simulation = new Simulation();
  readonly nodes: Map<string, { node: ClusterNode; entities: Entities }> = new Map();
  /** The keys that the event affects. */
  keys: readonly string[] = KEYS;
  readonly #setup: Setup;
  readonly #store: MemoryStore = new MemoryStore();
  readonly #living: Set<Reply> = new Set();
  readonly #log: Disposable = recordLog();
  #hasOverlap = false;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  async start(host: string): Promise<void> {
    await this.sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const store = this.#setup.hasStore ? process.reach(this.#store) : undefined;
      const entities = await Entities.open(new ActorSystem(process), { node, store });
      const create = (key: string, notes: string[] = []): Notebook => {
        this.#hasOverlap ||= this.#living.values().some((one) =>
          one.key === key && this.sim.running.includes(one.host)
        );
        return new Notebook({ key, host, notes }, this.#living);
      };
      const handover = this.#setup.hasHandover ? { handover: Notebook.handover } : {};
      entities.hostInMemory(Notebooks, create, { ...handover, idleTimeout: Infinity });
      this.nodes.set(host, { node, entities });
    });
  }

  /** Calls each key from a node, and returns the replies of the calls that succeed. */
  async write(from: string, ...notes: string[]): Promise<Reply[]> {
    const { entities } = this.nodes.get(from)!;
    const calls = this.keys.map((key) => ask(entities.at(Notebooks, key)).write({ notes }));
    const results = await this.sim.run(Promise.allSettled(calls));
    return results.filter((result) => result.status === "fulfilled").map(({ value }) => value);
  }

  async narrowToKeysOfC(): Promise<void> {
    this.keys = (await this.write("a")).filter(({ host }) => host === "c").map(({ key }) => key);
    assertGreater(this.keys.length, 0);
  }

  /** Calls from the node b, which has no routes to the former owners yet. */
  async keepCalling(ms: number): Promise<void> {
    for (const end = this.sim.now + ms; this.sim.now < end;) {
      await this.sim.advance(400);
      await this.write("b");
    }
  }

  async describeMove(): Promise<string> {
    const state = await this.#describe("a", { "old": "The state moves.", "": "The state is lost." });
    return this.#hasOverlap ? `${state} Two actors can overlap.` : state;
  }

  /** Describes an absence of the node c that has just begun, and that `end` ends. */
  async describeAbsence(end: () => Promise<void> | void): Promise<string> {
    await this.sim.advance(20_000);
    const during = await this.#describe("a", { "": "A second actor starts empty.", "failed": "Calls across it fail." });
    const isReplaced = this.#living.values().some(({ key, host }) => this.keys.includes(key) && host !== "c");
    if (isReplaced) await this.write("a", "new");
    await end();
    await this.sim.advance(45_000);
    const after = await this.#describe("c", {
      "old": isReplaced ? "Afterwards, the old state returns." : "The actor stays the only one.",
      "new": "The old state is dropped, and the new one moves.",
      "": "Both states are lost once the key has moved back.",
    });
    return `${during} ${after}`;
  }

  /** Returns the sentence for the notes of the affected keys, or several if the keys differ. */
  async #describe(from: string, sentences: Record<string, string>): Promise<string> {
    const found = (await this.write(from)).map(({ notes }) => notes.join());
    if (found.length < this.keys.length) found.push("failed");
    return [...new Set(found)].map((notes) => sentences[notes] ?? `Unexpected: ${notes}.`).join(" ");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A shutdown flushes the counts of repeated log lines.
    await this.sim.run(Promise.all(this.sim.running.map((host) => this.nodes.get(host)!.entities.system.shutdown())));
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

const EVENTS: Record<string, (scene: Scene) => Promise<string>> = {
  async "a join"(scene) {
    await scene.start("c");
    await scene.keepCalling(20_000);
    await scene.narrowToKeysOfC();
    return await scene.describeMove();
  },
  async "a leave"(scene) {
    const { node, entities } = scene.nodes.get("c")!;
    const left = entities.close({ timeout: 10_000 }).then(() => node.leave());
    await scene.keepCalling(10_000);
    await scene.sim.run(left);
    return await scene.describeMove();
  },
  async "a kill"(scene) {
    scene.sim.crash("c");
    await scene.keepCalling(3_000);
    return await scene.describeMove();
  },
  "a long pause"(scene) {
    scene.sim.pause("c", 30_000);
    return scene.describeAbsence(() => scene.sim.advance(10_000));
  },
  "a partition"(scene) {
    const partition = scene.sim.partition(["c"], ["a", "b"]);
    return scene.describeAbsence(() => partition.heal());
  },
};

const SETUPS: Record<string, Setup> = {
  "by default": {},
  "with `handover`": { hasHandover: true },
  "with a store": { hasStore: true },
  "with both": { hasHandover: true, hasStore: true },
};

/** Returns the results of all rows that cover a case. */
async function readResults(event: string, { hasHandover, hasStore }: Setup): Promise<string[]> {
  const page = await Deno.readTextFile(new URL("../../../examples/guide/actors/cluster_sharding.md", import.meta.url));
  const rows = page.split("\n").map((line) => line.split("|").slice(1).map((cell) => cell.trim()));
  const covers = (cell?: string, isOn?: boolean) => cell === "either" || cell === (isOn ? "yes" : "no");
  return rows
    .filter(([events]) => events?.split(" or ").includes(event))
    .filter(([, handover, store]) => covers(handover, hasHandover) && covers(store, hasStore))
    .map(([, , , result]) => result!);
}

for (const [event, play] of Object.entries(EVENTS)) {
  for (const [name, setup] of Object.entries(SETUPS)) {
    Deno.test(`"Cluster sharding" says what ${event} does to a key ${name}`, async () => {
      await using scene = new Scene(setup);
      const isJoin = event === "a join";
      for (const host of isJoin ? "ab" : "abc") await scene.start(host);
      await scene.sim.advance(20_000);
      await scene.write("a", "old");
      if (!isJoin) await scene.narrowToKeysOfC();
      assertEquals([await play(scene)], await readResults(event, setup));
    });
  }
}
