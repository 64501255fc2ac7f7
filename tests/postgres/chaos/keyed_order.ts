/**
 * One process sends numbered messages to the keys of another, over TCP and with PostgreSQL, and breaks its connections
 * meanwhile. Then it overloads one key, and calls the others.
 * It is a part of `deno task test:slow processes`.
 *
 * @module
 */

import { assertEquals, assertGreater } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, ask, type ContextOf, MethodActor, setLogger, tell } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity, PostgresStore } from "@cinema/cinema/durable";
import type { Connection } from "@cinema/cinema/remote";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { tcpTransport } from "../../../remote/spi.ts";
import { postgresJs } from "../clients.ts";
import {
  addPage,
  hostBooks,
  KINDS,
  outOfOrder,
  pagesOf,
  recordingDials,
  WAYS,
} from "../../support/numbered_messages.ts";
import { HANG_MS } from "../../support/patience.ts";
import { ReleasedProcess } from "../../rolling/released_process.ts";

const PROGRAM = "tests/postgres/chaos/keyed_order.ts";

const PAGES = 60;
const JOBS = 200;

class Printer extends MethodActor {
  readonly #printed: number[] = [];
  async print({ n }: { n: number }, ctx: ContextOf<Printer>): Promise<void> {
    await ctx.sleep(5);
    this.#printed.push(n);
  }
  printed(): number[] {
    return this.#printed;
  }
}
const Printers = entity<Printer>("printer");

interface Counts {
  handled: number;
  reordered: number;
  doubled: number;
  /** The asks that were answered, but have left no page. */
  lost: number;
}

/** Sends pages of each size to each kind of actor in each way, and breaks the connections during each burst. */
async function sendThroughResets(entities: Entities, dialled: Connection[]): Promise<Counts> {
  const counts = { handled: 0, reordered: 0, doubled: 0, lost: 0 };
  const bursts = KINDS.flatMap((kind) => WAYS.flatMap((way) => [100, 70_000].map((bytes) => ({ kind, way, bytes }))));
  for (const { kind, way, bytes } of bursts) {
    const book = { kind, key: `${way} of ${bytes}` };
    const text = "x".repeat(bytes);
    await addPage(entities, book, "ask", { n: -1, text });
    const calls = Array.from({ length: PAGES }, (_, n) => addPage(entities, book, way, { n, text }));
    for (const connection of dialled.splice(0)) connection.close();
    const results = await Promise.all(calls);
    const pages = await pagesOf(entities, book);
    counts.handled += pages.length;
    counts.reordered += outOfOrder(pages.filter((n) => results[n] !== "unknown")).length;
    counts.doubled += pages.length - new Set(pages).size;
    counts.lost += results.filter((result, n) => result === "answered" && !pages.includes(n)).length;
  }
  return counts;
}

/** Checks that a full key and its neighbours get all their messages. */
async function sendBesideFullKey(entities: Entities): Promise<void> {
  const numbers = Array.from({ length: JOBS }, (_, n) => n);
  const printedBy = (key: string) => ask(entities.at(Printers, key)).printed({}, { timeout: HANG_MS });
  await printedBy("hot");
  const tells = numbers.map((n) => tell(entities.at(Printers, "hot")).print({ n }));
  await delay(100);
  await Promise.all([...tells, ...numbers.map((n) => printedBy(`${n}`))]);
  assertEquals(await printedBy("hot"), numbers);
}

/** Runs the host, or the sender if the host's address is given. The parent process kills both. */
async function serve([url, hostAddr]: string[]): Promise<void> {
  const dialled: Connection[] = [];
  const transport = recordingDials(tcpTransport(), dialled);
  const node = new ClusterNode(hostAddr === undefined ? "host" : "sender", "127.0.0.1:0", { transport });
  await node.join(hostAddr === undefined ? [] : [hostAddr]);
  const store = await PostgresStore.open(postgresJs(url!).client);
  const entities = await Entities.open(new ActorSystem(), { node, store });
  if (hostAddr === undefined) {
    hostBooks(entities);
    entities.hostInMemory(Printers, () => new Printer(), { capacity: 4 });
    console.log(node.addr);
  } else {
    const counts = await sendThroughResets(entities, dialled);
    await sendBesideFullKey(entities);
    console.log(JSON.stringify(counts));
  }
}

async function check(): Promise<void> {
  await using server = await PostgresServer.start();
  const place = { cwd: ".", program: PROGRAM };
  await using host = new ReleasedProcess(place, server.url);
  await using sender = new ReleasedProcess(place, server.url, await host.read());
  const { handled, ...faults }: Counts = JSON.parse(await sender.read());
  assertGreater(handled, PAGES);
  assertEquals(faults, { reordered: 0, doubled: 0, lost: 0 });
  console.log(`ok: ${handled} messages have kept their order through reconnections and beside a full key`);
}

setLogger(() => {});
await (Deno.args.length > 0 ? serve(Deno.args) : check());
