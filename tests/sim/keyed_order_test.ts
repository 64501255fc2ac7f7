// Random traffic of in-memory actors by key, while replicas join and close. Each acknowledged message must be handled
// once, and in its sender's order. A sender is the outside node or one instance of an actor.

import { assertEquals, assertGreater } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { SeededRandom, Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor, tell, type UnobservedFailure } from "../../mod.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
import { AuditedStore } from "../support/audited.ts";
import { sampleOf } from "../support/long.ts";
import { test } from "../support/pure.ts";

const KEYS = 24;
const CALL_EVERY_MS = 40;

/**
 * Whom the actors tell. In a mesh, they tell any key. Cinema does not break a cycle through two nodes, so only one node
 * at a time hands the shards of a mesh over. In tiers, they tell their own key or a later kind, and moves may overlap.
 */
type Shape = "mesh" | "tiers";

interface Note {
  readonly from: string;
  readonly serial: number;
  readonly hops: number;
  readonly workMs: number;
}

class Relay extends MethodActor {
  readonly #traffic: Traffic;
  readonly #entities: Entities;
  readonly #place: Place;
  readonly #name: string;

  constructor(traffic: Traffic, entities: Entities, place: Place) {
    super();
    this.#traffic = traffic;
    this.#entities = entities;
    this.#place = place;
    this.#name = `instance ${traffic.instances++}`;
  }

  async note(note: Note, ctx: ContextOf<Relay>): Promise<void> {
    const traffic = this.#traffic;
    traffic.handled(note, this.#place);
    await ctx.sleep(note.workMs);
    for (let left = note.hops > 0 ? 2 : 0; left > 0; left--) {
      const next = traffic.newNote(this.#name, note.hops - 1);
      const { tier, key } = traffic.placeAfter(this.#place);
      traffic.settled(next, await tell(this.#entities.at(TIERS[tier]!, key)).note(next));
    }
  }
}
const TIERS = [entity<Relay>("first"), entity<Relay>("second"), entity<Relay>("third")];

interface Place {
  readonly tier: number;
  readonly key: string;
}

/** Draws the messages of one seed, and records what becomes of them. */
class Traffic {
  instances = 0;
  readonly problems: string[] = [];
  readonly acknowledged = new Set<number>();
  readonly #handled = new Set<number>();
  /** The serial number of the latest message, by sender and receiver. */
  readonly #latest = new Map<string, number>();
  readonly #random: SeededRandom;
  readonly #shape: Shape;
  #serial = 0;

  constructor(seed: number, shape: Shape) {
    this.#random = new SeededRandom(seed);
    this.#shape = shape;
  }

  pick(count: number): number {
    return Math.floor(this.#random.next() * count);
  }

  newNote(from: string, hops: number): Note {
    return { from, serial: this.#serial++, hops, workMs: this.pick(hops > 0 ? 100 : 10) };
  }

  placeAfter(sender: Place): Place {
    const tier = this.#shape === "mesh" ? this.pick(TIERS.length) : sender.tier + 1;
    return tier === TIERS.length || this.pick(4) === 0 ? sender : { tier, key: `${this.pick(KEYS)}` };
  }

  settled({ serial }: Note, result: unknown): void {
    if (result === "sent" || result === undefined) this.acknowledged.add(serial);
    else this.problems.push(`${serial} has failed: ${result}`);
  }

  handled({ from, serial }: Note, { tier, key }: Place): void {
    const pair = `${from} to ${tier}/${key}`;
    if (this.#handled.has(serial)) this.problems.push(`${serial} was handled twice`);
    else if (serial < (this.#latest.get(pair) ?? -1)) this.problems.push(`${serial} of ${pair} came late`);
    this.#handled.add(serial);
    this.#latest.set(pair, serial);
  }

  lost(): string[] {
    return [...this.acknowledged.difference(this.#handled)].map((serial) => `${serial} was lost`);
  }
}

/** Replaces two replicas under load, and checks all messages. */
async function play(seed: number, shape: Shape): Promise<void> {
  const traffic = new Traffic(seed, shape);
  const sim = new Simulation({ seed, delayMs: [0.5, [2, 15][traffic.pick(2)]!] });
  const store = new AuditedStore({ shards: [1, 4, 8][traffic.pick(3)]! });
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["outside:7000"]);
      const onUnobservedFailure = ({ error }: UnobservedFailure) => void traffic.problems.push(`${error}`);
      const system = new ActorSystem({ ...process, onUnobservedFailure });
      const entities = await Entities.open(system, { store: process.reach(store), node });
      for (const [tier, kind] of name === "outside" ? [] : TIERS.entries()) {
        entities.hostInMemory(kind, (key) => new Relay(traffic, entities, { tier, key }));
      }
      return entities;
    });
  const outside = await start("outside");
  const replicas = [await start("a")];
  if (shape === "tiers") replicas.push(await start("b"));
  await sim.advance(2_000);

  let timer = outside.system.clock.schedule(0, function call() {
    const note = traffic.newNote("outside", 1 + traffic.pick(2));
    const to = outside.at(TIERS[0]!, `${traffic.pick(KEYS)}`);
    const settled = (result: unknown) => traffic.settled(note, result);
    (traffic.pick(2) === 0 ? tell(to).note(note) : ask(to).note(note, { timeout: 30_000 })).then(settled, settled);
    timer = outside.system.clock.schedule(CALL_EVERY_MS, call);
  });
  for (const name of ["c", "d"]) {
    await sim.advance(traffic.pick(1_000));
    replicas.push(await start(name));
    // A new replica gets its shards after 5 s. A close then comes before, during or after those moves.
    await sim.advance(1_000 + traffic.pick(6_000));
    const [closing] = replicas.splice(shape === "mesh" ? 0 : traffic.pick(replicas.length), 1);
    await sim.run(closing!.close());
  }
  timer.cancel();
  await sim.advance(10_000);
  assertEquals([...traffic.problems, ...traffic.lost()], [], `seed ${seed}`);
  assertGreater(traffic.acknowledged.size, 100, `seed ${seed}`);
  for (const host of sim.running) sim.crash(host);
}

for (const shape of ["mesh", "tiers"] as const) {
  test(`actors by key in ${shape} handle each acknowledged message once and in order, through joins and closes`, async () => {
    for (let seed = 1; seed <= sampleOf(50); seed++) await play(seed, shape);
  });
}
