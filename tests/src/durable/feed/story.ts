// Simulates browser tabs that follow actors and workflow output, on a cluster with seeded random faults. To try more
// seeds than the tests do, run this file with a seed count and the first seed.

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { SeededRandom, Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, type Clock } from "../../../../mod.ts";
import { feedsOf } from "../../../../src/durable/feed/feed_subscriptions.ts";
import { Entities } from "../../../../src/durable/mod.ts";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { ReplicatedStore } from "../../sharding/replicated_store.ts";
import { Answers, Page } from "./answers.ts";
import { hostRooms, join, type Member, Rooms, say, Tab } from "./rooms.ts";

const HOSTS = ["a", "b", "c"];
const KEYS = ["lobby", "kitchen", "attic", "deleted"];
const TOKENS = 40;

/** A simulated server process that visitors connect to. */
interface Server {
  readonly entities: Entities;
  readonly node: ClusterNode;
  readonly clock: Clock;
}

/** A user in one chat room, who resumes from a cursor on another host if theirs goes down. */
class Visitor {
  readonly name: string;
  readonly key: string;
  readonly tabs: Tab[] = [];
  host!: string;
  member!: Member;
  page!: Page;
  /** The latest answer to a live question. */
  lines: unknown;
  readonly #random: SeededRandom;

  constructor(name: string, key: string, random: SeededRandom) {
    this.name = name;
    this.key = key;
    this.#random = random;
  }

  get seen(): string[] {
    return this.tabs.flatMap(({ seen }) => seen);
  }

  connect(host: string, { entities, clock }: Server): void {
    const { key } = this;
    const before = this.tabs.findLast(({ seen }) => seen.length > 0);
    const after = before?.seen.at(-1) === "reset" ? undefined : before?.cursors.at(-1);
    const wait = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
    this.host = host;
    this.tabs.push(new Tab(entities, key, { after }, () => this.#random.next() < 0.03 ? wait(4_000) : undefined));
    this.member = join(entities, key, this.name);
    this.page = new Page(entities, key, this.page?.end === undefined ? this.page : undefined);
    let asked = 0;
    const changed = (): void => {
      const number = ++asked;
      feedsOf(entities).query(Rooms, key, { type: "lines" }).then(
        (lines) => number === asked && (this.lines = lines),
        () => wait(1_000).then(() => number === asked && !feedsOf(entities).isClosed && changed()),
      );
    };
    feedsOf(entities).watch(Rooms, key, { changed, ended() {} });
  }
}

/** Runs and checks the scenario of one seed. With `failsOver`, the store loses some of its commits once. */
export async function story(seed: number, failsOver: boolean): Promise<{ events: number; resets: number }> {
  const sim = new Simulation({ seed });
  const random = new SeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)]!;
  const servers = new Map<string, Server>();
  let replicated: ReplicatedStore | undefined;
  let tries = 0;
  const start = async (host: string): Promise<void> => {
    const server = await sim.start(host, async (process) => {
      const { clock } = process;
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = new ClusterNode(process.host, process.addr, process);
      await node.join(HOSTS.map((one) => `${one}:7000`), { firstAfter: 2_000 });
      replicated ??= new ReplicatedStore({ ...clock, now: () => sim.now }, 4);
      const entities = await Entities.open(system, { store: process.reach(replicated.store), node });
      hostRooms(entities);
      entities.host(Answers, (_, { step }) =>
        step("ask", async ({ output }) => {
          const [writer, token] = [output.getWriter(), `${++tries} `];
          for (let n = 0; n < TOKENS; n++) {
            await writer.write(token);
            await new Promise<void>((resolve) => clock.schedule(300, resolve));
          }
          return token;
        }));
      return { entities, node, clock };
    });
    servers.set(host, server);
  };
  for (const host of HOSTS) await start(host);
  const visitors = Array.from({ length: 8 }, (_, n) => new Visitor(`user ${n}`, KEYS[n % KEYS.length]!, random));
  const connect = (visitor: Visitor, host: string) => visitor.connect(host, servers.get(host)!);
  for (const visitor of visitors) connect(visitor, pick(HOSTS));

  let count = 0;
  const chat = async (ms: number): Promise<void> => {
    for (let n = 0; n < 8; n++) {
      const server = servers.get(pick(sim.running));
      const texts = Array.from({ length: pick([1, 1, 3]) }, () => `${++count}`);
      if (server !== undefined) say(server.entities, pick(KEYS), ...texts).catch(ignore("The store is the judge"));
      await sim.advance(random.next() * ms / 4);
    }
  };
  const begin = (host: string, key: string) => servers.get(host)!.entities.at(Answers, key).start("");
  for (let round = 0; round < 8; round++) {
    const host = pick(HOSTS);
    const others = HOSTS.filter((one) => one !== host);
    begin(host, pick(KEYS)).catch(ignore("It is started again at the end"));
    await chat(2_000);
    const fault = failsOver && round === 4
      ? "failover"
      : pick(["crash", "leave", "pause", "network", "store", "delete"]);
    if (fault === "crash" || fault === "leave") {
      if (fault === "leave") await sim.run(servers.get(host)!.node.leave(), 120_000);
      sim.crash(host, { isFast: random.next() < 0.5 });
      servers.delete(host);
      for (const visitor of visitors) if (visitor.host === host) connect(visitor, pick(others));
      await chat(8_000);
      await start(host);
    } else if (fault === "pause") {
      sim.pause(host, 14_000);
      await chat(8_000);
      await sim.until(() => sim.running.includes(host));
    } else if (fault === "delete") {
      servers.get(host)!.entities.at(Rooms, "deleted").send({ type: "close" }).catch(ignore("The store is the judge"));
    } else if (fault === "failover") {
      replicated!.fallBehind();
      await chat(1_000);
      replicated!.failOver();
      await chat(100);
    } else {
      const cut = sim.partition([host], fault === "store" ? ["store"] : others);
      await chat(18_000);
      cut.heal();
    }
  }
  await sim.advance(30_000);
  for (const key of KEYS) await sim.run(begin("a", key));
  await sim.advance(45_000);

  const { entities } = servers.get("a")!;
  for (const { name, key, seen, member, page, lines } of visitors) {
    const about = `${name} in ${key}, seed ${seed}`;
    const stored = await sim.run(entities.at(Rooms, key).send({ type: "lines" }));
    const shown = seen.slice(seen.findLastIndex((text) => text === "reset" || text === "~deleted") + 1);
    assertEquals(shown, stored, `The events of ${about}: ${seen}; stored: ${stored}`);
    assert(failsOver || !seen.includes("reset"), `A reset without a reason for ${about}`);
    assertEquals(lines, stored, `The live answer of ${about}`);
    const names = visitors.filter((other) => other.key === key).map(({ name }) => name);
    assertEquals(member.names(), names, `The presence of ${about}: ${member.names()}`);
    assertEquals(page.texts, { ask: `${page.end}`.repeat(TOKENS) }, `The output of ${about}: ${page.types}`);
  }
  const seen = visitors.flatMap(({ seen }) => seen);
  return { events: seen.length, resets: seen.filter((text) => text === "reset").length };
}

if (import.meta.main) {
  const [count = 100, first = 1] = Deno.args.map(Number);
  const sum = { events: 0, resets: 0 };
  for (let seed = first; seed < first + count; seed++) {
    const { events, resets } = await story(seed, seed % 2 === 0);
    sum.events += events;
    sum.resets += resets;
  }
  console.log(`${count} seeds: readers got ${sum.events} events, and were told ${sum.resets} times to start over`);
}
