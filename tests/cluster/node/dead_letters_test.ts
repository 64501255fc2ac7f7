// Which lost messages a node reports as dead letters. In virtual time.

import { assertEquals } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { ask, MethodActor } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { type Host, startNode } from "../../remote/stage.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Likes {
  count = 0;
  liked(): void {
    this.count++;
  }
}
class Post extends DurableMethodActor<Likes> {
  like(): void {
    this.persist({ type: "liked" });
  }
}
const Posts = entity<Post>("post");

class Library extends MethodActor {
  released(): void {}
}
const Libraries = protocol(Library, ["released"]);

async function startReplicas() {
  const sim = new Simulation({ seed: 1, delayMs: [1, 5] });
  const store = new MemoryStore({ shards: 8 });
  const deadLetters: string[] = [];
  async function record({ node }: Host): Promise<void> {
    for await (const event of node.events) if (event.kind === "dead-letter") deadLetters.push(event.message.type);
  }
  async function start(name: string) {
    const host = await startNode(sim, name, record);
    const entities = await sim.run(Entities.open(host.system, { store, node: host.node }));
    entities.host(Posts, () => new Post(new Likes()));
    return { ...host, entities };
  }
  const a = await start("a");
  const b = await start("b");
  await sim.advance(3_000);
  const keys = Array.from({ length: 20 }, (_, index) => `${index}`);
  await sim.run(Promise.all(keys.map((key) => ask(a.entities.at(Posts, key)).like())));
  return { sim, a, b, keys, deadLetters };
}

test("replicas that close together report no dead letter, and log nothing", async () => {
  using log = recordLog();
  const { sim, a, b, deadLetters } = await startReplicas();
  await sim.run(Promise.all([a, b].map(({ entities, node }) => entities.close().then(() => node.leave()))));
  assertEquals({ deadLetters, log: log.records }, { deadLetters: [], log: [] });
});

test("a broken connection makes a dead letter of a program's tell, but not of Cinema's updates for followers", async () => {
  using _log = recordLog();
  const { sim, a, b, keys, deadLetters } = await startReplicas();
  b.node.register("entities", b.system.spawn(() => new Library()), Libraries);
  for (const key of keys) b.entities.follow(Posts, key, Likes).pipeTo(new WritableStream()).catch(String);
  await sim.advance(3_000);
  sim.partition(["a"], ["b"]);
  a.client.remoteAddr("entities", Libraries).doSend({ type: "released" });
  for (const key of keys) ask(a.entities.at(Posts, key)).like().catch(String);
  await sim.advance(40_000);
  assertEquals(deadLetters, ["released"]);
});
