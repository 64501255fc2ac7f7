/**
 * A gateway, which checks and stores each message, beside a bare `Deno.upgradeWebSocket` that does neither. The two
 * take turns, and the figures are medians.
 *
 *     deno task bench web
 *
 * @module
 */

import { delay } from "@std/async";
import { median } from "../support/median.ts";
import { type Peer, Side } from "./side.ts";

const READERS = 1_000;
const IDLE = { sockets: 125, keysEach: 80, seconds: 15 };

/** A room with its readers, and two writers. */
class Audience {
  readonly side: Side;
  readonly #writers: Peer[] = [];
  #owed = 0;
  #done = (): void => {};
  #serial = 0;

  constructor(side: Side) {
    this.side = side;
  }

  async addWriters(): Promise<void> {
    this.#writers.push(await this.side.open(), await this.side.open());
  }

  async addReader(): Promise<void> {
    const { promise: following, resolve } = Promise.withResolvers<void>();
    let used = 0;
    const reader = await this.side.open(({ items = [] }, peer) => {
      resolve();
      if ((used += items.length) >= 128) peer.write({ op: "more", n: 0, credit: used }), used = 0;
      if (items.length > 0 && (this.#owed -= items.length) === 0) this.#done();
    }, 1);
    reader.write({ op: "follow", n: 0, kind: "room", key: "lobby", last: 0, credit: 256 });
    await following;
  }

  /** The ms until `readers` have all got `count` messages that are sent at once. */
  async time(count: number, readers: number): Promise<number> {
    const start = performance.now();
    this.#owed = count * readers;
    await new Promise<void>((resolve) => {
      this.#done = resolve;
      for (let sent = 0; sent < count; sent++) {
        const [n, value] = [++this.#serial, {
          type: "say",
          text: "Has anybody seen the new film? I am going tonight.",
        }];
        this.#writers[n % 2]!.write({ op: "send", n, id: `${n}`, kind: "room", key: "lobby", value });
      }
    });
    return performance.now() - start;
  }
}

function printRow(what: string, unit: string, [bare, ours]: readonly number[]): void {
  console.log(
    `| ${what} | ${bare!.toFixed(1)} ${unit} | ${ours!.toFixed(1)} ${unit} | ${(ours! / bare!).toFixed(2)} |`,
  );
}

/** The median time of each audience, and the mean of its server's CPU time. */
async function compare(audiences: readonly Audience[], count: number, rounds: number): Promise<[number[], number[]]> {
  const times = audiences.map((): number[] => []);
  const cpuMs = () => Promise.all(audiences.map(async ({ side }) => (await side.usage()).cpuMs));
  const before = await cpuMs();
  for (let round = 0; round < rounds; round++) {
    for (const [index, audience] of audiences.entries()) {
      times[index]!.push(await audience.time(count, READERS));
      await delay(6 * count); // keeps the writers below their frames per second
    }
  }
  const used = (await cpuMs()).map((ms, index) => (ms - before[index]!) / rounds);
  return [times.map(median), used];
}

async function fanOut(): Promise<void> {
  await using bare = await Side.start("bare");
  await using ours = await Side.start("gateway");
  const audiences = [new Audience(bare), new Audience(ours)];
  const [memory, withGarbage]: [number[], number[]] = [[], []];
  for (const audience of audiences) {
    await audience.addWriters();
    await audience.addReader();
    await audience.time(10, 1);
    const before = await audience.side.usage("?gc");
    for (let readers = 1; readers < READERS; readers++) await audience.addReader();
    await audience.time(1, READERS);
    withGarbage.push(((await audience.side.usage()).rssBytes - before.rssBytes) / 2 ** 20);
    memory.push(((await audience.side.usage("?gc")).rssBytes - before.rssBytes) / 2 ** 20);
  }
  await compare(audiences, 1, 30);
  const [[one, oneCpu], [hundred]] = [await compare(audiences, 1, 151), await compare(audiences, 100, 5)];
  console.log(`| ${READERS} readers | bare | gateway | ratio |\n|-|-|-|-|`);
  printRow("one message reaches all", "ms", one);
  printRow("the server's CPU for it", "ms", oneCpu);
  printRow("100 messages at once", "ms", hundred);
  printRow("memory for the sockets", "MiB", memory);
  printRow("the same before garbage is collected", "MiB", withGarbage);
}

async function idleKeys(): Promise<void> {
  await using side = await Side.start("gateway");
  for (let socket = 0; socket < IDLE.sockets; socket++) {
    const { promise: following, resolve } = Promise.withResolvers<void>();
    let left = IDLE.keysEach;
    const peer = await side.open(({ items }) => items && --left === 0 && resolve());
    for (let n = 0; n < IDLE.keysEach; n++) {
      peer.write({ op: "follow", n, kind: "room", key: `${socket}.${n}`, credit: 9 });
    }
    await following;
  }
  await side.usage("?gc");
  await delay(5_000);
  const before = await side.usage();
  await delay(1_000 * IDLE.seconds);
  const percent = ((await side.usage()).cpuMs - before.cpuMs) / (10 * IDLE.seconds);
  console.log(`\n${IDLE.sockets * IDLE.keysEach} followed keys that are idle: ${percent.toFixed(2)} % of a core`);
}

await fanOut();
await idleKeys();
