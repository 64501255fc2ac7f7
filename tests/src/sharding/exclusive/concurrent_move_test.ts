// A key that moves while it is at its maxConcurrent.

import { assertEquals } from "@std/assert";
import { type ContextOf, type LateReply, MethodActor, tell } from "../../../../mod.ts";
import { entity } from "../../../../src/durable/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { replicaStarter } from "../../../support/simulated_replicas.ts";

class Uploader extends MethodActor {
  readonly #begin: (file: number) => Promise<void>;
  constructor(begin: (file: number) => Promise<void>) {
    super();
    this.#begin = begin;
  }
  upload({ file }: { file: number }, ctx: ContextOf<Uploader>): LateReply {
    return ctx.concurrently(() => this.#begin(file));
  }
}

const Uploaders = entity<Uploader>("uploader");

Deno.test("a move cuts endless concurrent work off, and the backlog behind it reaches the next node", async () => {
  for (const limits of [{ maxConcurrent: 2 }, { maxConcurrent: 2, stopTimeout: 1_000 }]) {
    using _log = recordLog();
    const sim = new Simulation({ seed: 1 });
    const start = replicaStarter(sim);
    const begun: string[] = [];
    const keys = ["p", "q", "r", "s", "t", "u"];
    const host = async (name: string) => {
      const entities = await start(name);
      const begin = (key: string) => async (file: number) => {
        begun.push(`${key}${file}`);
        if (name === "a") await new Promise(() => {});
      };
      entities.hostInMemory(Uploaders, (key) => new Uploader(begin(key)), limits);
      await sim.advance(3_000);
      return entities;
    };
    const first = await host("a");
    const files = [1, 2, 3, 4, 5];
    for (const key of keys) for (const file of files) await sim.run(tell(first.at(Uploaders, key)).upload({ file }));
    await host("b");
    await sim.advance(60_000);
    const moved = keys.filter((key) => begun.includes(`${key}3`));
    assertEquals(moved.length > 0, true);
    for (const key of moved) assertEquals(begun.filter((name) => name[0] === key), files.map((file) => key + file));
  }
});
