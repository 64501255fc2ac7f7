/**
 * Two replicas on PostgreSQL are replaced one by one, while their in-memory rooms tell each other, receive stored tells
 * and save in `stopped`. It counts what is lost and doubled in a deployment and a kill.
 * It is a part of `deno task test:slow processes`.
 *
 * With two replicas, only one hands shards over at a time. So no cycle of tells runs through two moving nodes, which is
 * a known limit.
 *
 * @module
 */

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { delay } from "@std/async";
import { ask, type ContextOf, MethodActor, setLogger, tell } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { until } from "../../support/patience.ts";
import { toLines } from "../../support/to_lines.ts";
import { ReleasedProcess } from "../../rolling/released_process.ts";

const PROGRAM = "tests/postgres/chaos/keyed_traffic.ts";
const ROOMS = 40;
const CALL_EVERY_MS = 20;

/** Long enough for a new replica to get its share of the shards. */
const READY_MS = 7_000;

interface Replica {
  readonly entities: Entities;
  /** Appends a line to the shared log. It is synchronous, so that a kill loses no line. */
  readonly log: (line: string) => void;
}

class Room extends MethodActor {
  readonly #replica: Replica;
  #unsaved = 0;

  constructor(replica: Replica) {
    super();
    this.#replica = replica;
  }

  async post({ n }: { n: number }, ctx: ContextOf<Room>): Promise<void> {
    const { entities, log } = this.#replica;
    this.hear({ id: `post-${n}` });
    await ctx.sleep(50);
    for (const offset of [0, 1, 7]) {
      const id = `tell-${n}+${offset}`;
      if (await tell(entities.at(Rooms, `${(n + offset) % ROOMS}`)).hear({ id }) === "sent") log(`sent ${id}`);
    }
  }

  hear({ id }: { id: string }): void {
    this.#unsaved++;
    this.#replica.log(`handled ${id}`);
  }

  override async stopped(): Promise<void> {
    await ask(this.#replica.entities.at(Totals, "all")).add({ count: this.#unsaved });
  }
}
const Rooms = entity<Room>("room");

class Order extends DurableMethodActor<object> {
  pay({ n }: { n: number }, ctx: DurableContextOf<Order>): void {
    ctx.tell(Rooms, `${n % ROOMS}`, { type: "hear", id: `stored-${n}` });
  }
}
const Orders = entity<Order>("order");

class Total extends DurableMethodActor<{ count: number }> {
  add({ count }: { count: number }): number {
    return this.state.count += count;
  }
}
const Totals = entity<Total>("total");

function logTo(path: string): Replica["log"] {
  return (line) => Deno.writeTextFileSync(path, `${line}\n`, { append: true });
}

/** A replica that closes at the first line of its input. */
async function serve([url, path]: string[]): Promise<void> {
  const entities = await Entities.open(url!, { listen: "127.0.0.1" });
  entities.host(Orders, () => new Order({}));
  entities.host(Totals, () => new Total({ count: 0 }));
  entities.hostInMemory(Rooms, () => new Room({ entities, log: logTo(path!) }));
  console.log("ready");
  await toLines(Deno.stdin.readable)[Symbol.asyncIterator]().next();
  await entities.close();
}

/** Posts to rooms and pays orders until `work` has ended, and logs each message that was acknowledged. */
async function underLoad(entities: Entities, log: Replica["log"], work: Promise<void>): Promise<void> {
  const calls: Promise<unknown>[] = [];
  let n = 0;
  const timer = setInterval(() => {
    const serial = n++;
    const posted = tell(entities.at(Rooms, `${serial % ROOMS}`)).post({ n: serial });
    const paid = ask(entities.at(Orders, `${serial % ROOMS}`)).pay({ n: serial });
    calls.push(posted.then((result) => result === "sent" && log(`sent post-${serial}`)));
    calls.push(paid.then(() => log(`sent stored-${serial}`), () => "A kill fails some calls"));
  }, CALL_EVERY_MS);
  await work.finally(() => clearInterval(timer));
  await Promise.all(calls);
}

interface Counts {
  readonly sent: number;
  readonly lost: number;
  readonly doubled: number;
}

interface Outcome {
  readonly tells: Counts;
  readonly storedTells: Counts;
  /** How many handled messages the rooms have failed to save. */
  readonly unsaved: number;
}

function countsOf(lines: readonly string[][], isCounted: (id: string) => boolean): Counts {
  const idsOf = (what: string) => lines.filter(([verb, id]) => verb === what && isCounted(id!)).map(([, id]) => id);
  const sent = new Set(idsOf("sent"));
  const handled = idsOf("handled");
  const distinct = new Set(handled);
  return { sent: sent.size, lost: sent.difference(distinct).size, doubled: handled.length - distinct.size };
}

async function rollOut(end: "close" | "kill"): Promise<Outcome> {
  await using server = await PostgresServer.start();
  await using stack = new AsyncDisposableStack();
  const path = stack.adopt(await Deno.makeTempFile(), (path) => Deno.remove(path));
  const start = async () => {
    const replica = stack.use(new ReleasedProcess({ cwd: ".", program: PROGRAM }, server.url, path));
    assertEquals(await replica.read(), "ready");
    return replica;
  };
  const close = async (replica: ReleasedProcess) => {
    await replica.ask("close");
    assertEquals((await replica.status).code, 0);
  };
  const replicas = [await start(), await start()];
  await using entities = await Entities.open(server.url, { listen: "127.0.0.1" });
  const replaceAll = async () => {
    await delay(READY_MS);
    for (const replica of replicas.splice(0)) {
      await (end === "close" ? close(replica) : replica[Symbol.asyncDispose]());
      replicas.push(await start());
      await delay(READY_MS);
    }
  };
  await underLoad(entities, logTo(path), replaceAll());

  // The rooms finish their posts, and then save. A last replica delivers the tells that are still stored.
  await delay(2_000);
  for (const replica of replicas) {
    await close(replica);
    await delay(1_000);
  }
  const last = await start();
  await until(async () => Number(await server.value("select count(*) from cinema.tell")) === 0);
  await close(last);

  entities.host(Totals, () => new Total({ count: 0 }));
  const lines = (await Deno.readTextFile(path)).split("\n").map((line) => line.split(" "));
  const saved = await ask(entities.at(Totals, "all")).add({ count: 0 });
  return {
    tells: countsOf(lines, (id) => !id.startsWith("stored")),
    storedTells: countsOf(lines, (id) => id.startsWith("stored")),
    unsaved: lines.filter(([verb]) => verb === "handled").length - saved,
  };
}

async function check(): Promise<void> {
  for (const end of ["close", "kill"] as const) {
    const { tells, storedTells, unsaved } = await rollOut(end);
    console.log(`${end}: ${JSON.stringify({ tells, storedTells, unsaved })}`);
    assertGreater(storedTells.sent, 0);
    assertEquals(storedTells.lost, 0, "A stored tell is lost");
    assertEquals(tells.doubled, 0, "A tell is doubled");
    // A kill loses mailboxes and unsaved counts.
    if (end === "close") assertEquals(unsaved, 0, "A save is lost");
    if (end === "close") assertEquals(tells.lost, 0, "A tell is lost");
    assertLess(storedTells.doubled, storedTells.sent / 4, "Only the stored tells that were in flight may come again");
  }
  console.log("ok: in-memory actors have kept their messages as promised");
}

setLogger(() => {});
await (Deno.args.length > 0 ? serve(Deno.args) : check());
Deno.exit();
