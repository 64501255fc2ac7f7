/**
 * Cinema with its defaults. The argument is the URL of a PostgreSQL, or a folder for SQLite. A URL makes the process a
 * replica, unless `--no-node` follows it. With `--async` the handler of a change is `async`.
 *
 * @module
 */

import { ActorSystem, type Message } from "@cinema/cinema";
import { Collection, DurableActor, Entities, entity, PostgresStore, workflow } from "@cinema/cinema/durable";
import { serve } from "./serve.ts";
import type { Line } from "./workloads.ts";

interface Add extends Message<number> {
  readonly type: "add";
  readonly n: number;
}
interface Append extends Message<number> {
  readonly type: "append";
  readonly lines: Line[];
}
interface Last extends Message<Line[]> {
  readonly type: "last";
  readonly count: number;
}

class Counter extends DurableActor<Add, { total: number }> {
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

class AsyncCounter extends DurableActor<Add, { total: number }> {
  async add({ n }: Add): Promise<number> {
    const amount = await Promise.resolve(n);
    return this.state.total += amount;
  }
}

class Room extends DurableActor<Append | Last, { count: number }> {
  readonly lines = new Collection<number, Line>(this, "lines");

  append({ lines }: Append): number {
    for (const line of lines) this.lines.set(this.state.count++, line);
    return this.state.count;
  }
  last({ count }: Last): Line[] {
    return this.lines.range({ reverse: true, limit: count }).map(([, line]) => line).reverse();
  }
}

const Counters = entity<Add>("counter");
const Rooms = entity<Append | Last>("room");
const Three = workflow<number, number>("three");

const place = Deno.args[0]!;
const sql = Deno.args.includes("--no-node") ? (await import("postgres")).default(place) : undefined;
{
  await using system = sql && new ActorSystem();
  await using store = sql && await PostgresStore.open(sql);
  await using entities = system && store
    ? await Entities.open(system, { store })
    : await Entities.open(place.startsWith("postgres:") ? place : `${place}/cinema.db`);
  if (Deno.args.includes("--async")) entities.host(Counters, () => new AsyncCounter({ total: 0 }));
  else entities.host(Counters, () => new Counter({ total: 0 }));
  entities.host(Rooms, () => new Room({ count: 0 }));
  entities.host(Three, async (n, { step }) => {
    const a = await step("a", () => n + 1);
    const b = await step("b", () => a * 2);
    return await step("c", () => b + 3);
  });

  await serve({
    "counter/add": (key, n) => entities.at(Counters, key).send({ type: "add", n }),
    "room/append": (key, lines) => entities.at(Rooms, key).send({ type: "append", lines }),
    "room/last": (key, count) => entities.at(Rooms, key).send({ type: "last", count }),
    async "three/run"(key, n) {
      const run = entities.at(Three, key);
      await run.start(n);
      return await run.result();
    },
  });
}
await sql?.end();
