// The law for actors by key while their shards move: each stream ends whole, or with an error after a prefix.

import { type AddrOf, ask, type ContextOf, MethodActor, replyStream } from "@cinema/cinema";
import { type Entities, entity } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { assertEquals } from "@std/assert";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { forSeeds } from "../support/seeded.ts";
import { replicaStarter } from "../support/simulated_replicas.ts";
import { drain, type Drained, numerals } from "./observe.ts";
import "../support/dirty_buffers.ts";

const LINES = numerals(8);

async function* slowLines({ system }: Pick<Entities, "system">): AsyncGenerator<string> {
  for (const line of LINES) {
    await new Promise<void>((resolve) => system.clock.schedule(500, resolve));
    yield line;
  }
}

class Archive extends MethodActor {
  plain(_: object, ctx: ContextOf<Archive>): ReadableStream<string> {
    return ReadableStream.from(slowLines(ctx));
  }
  tied(_: object, ctx: ContextOf<Archive>): ReadableStream<string> {
    return replyStream(ctx, () => slowLines(ctx));
  }
  open(_: object, ctx: ContextOf<Archive>): AddrOf<Archive> {
    return ctx.address;
  }
  put({ lines }: { lines: ReadableStream<string> }): Promise<Drained<string>> {
    return drain(lines);
  }
}
const Archives = entity<Archive>("archive");

async function transfer(entities: Entities, how: "plain" | "tied" | "upload", key: string): Promise<Drained<string>> {
  const archive = ask(entities.at(Archives, key));
  try {
    if (how !== "upload") return await drain(await archive[how]());
    return await ask(await archive.open()).put({ lines: ReadableStream.from(slowLines(entities)) });
  } catch (error) {
    return { chunks: [], ending: `${error}` };
  }
}

test("each stream of an actor by key ends whole or with an error while replicas join, close and crash", async () => {
  using _ = recordLog();
  await forSeeds(isLong ? 20 : 1, async (random) => {
    const sim = new Simulation({ seed: random.below(2 ** 31), delayMs: [0.2, random.pick([1, 10, 50])] });
    const start = replicaStarter(sim);
    async function startHost(name: string): Promise<Entities> {
      const entities = await start(name);
      entities.node!.expose(Archive, ["put"]);
      entities.hostInMemory(Archives, () => new Archive());
      return entities;
    }
    const caller = await start("a");
    const first = await startHost("b");
    const transfers: Promise<Drained<string>>[] = [];
    async function load(): Promise<void> {
      for (let round = 0; round < 12; round++) {
        for (const how of ["plain", "tied", "upload"] as const) {
          transfers.push(transfer(caller, how, `${transfers.length}`));
        }
        await sim.advance(500 + random.below(1_000));
      }
    }
    await load();
    await startHost("c");
    await load();
    const closing = first.close();
    await load();
    sim.crash("c");
    await startHost("d");
    await load();
    await sim.run(closing);

    const results = await sim.run(Promise.all(transfers), 300_000);
    for (const { chunks, ending } of results) {
      assertEquals(chunks, ending === "end" ? LINES : LINES.slice(0, chunks.length));
    }
    const hasWhole = results.some(({ ending }) => ending === "end");
    const hasInterrupted = results.some(({ chunks, ending }) => ending !== "end" && chunks.length > 0);
    assertEquals({ hasWhole, hasInterrupted }, { hasWhole: true, hasInterrupted: true });
  });
});
