// What the timeout of `close` means for async handlers, with a store for one process and a shared one. In virtual time.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
} from "../../../../src/durable/mod.ts";
import { Nodes } from "../sharding/nodes.ts";

class Mailer extends DurableMethodActor<{ sent: number[] }> {
  readonly #send: (ms: number) => Promise<unknown>;
  constructor(send: (ms: number) => Promise<unknown>) {
    super({ sent: [] });
    this.#send = send;
  }
  queue({ count }: { count: number }, ctx: DurableContextOf<Mailer>): void {
    for (let n = 0; n < count; n++) ctx.tell(Mailers, "smtp", { type: "mail", n, ms: 200 });
  }
  async mail({ n, ms }: { n: number; ms: number }): Promise<number> {
    await this.#send(ms);
    return this.state.sent.push(n);
  }
  sent(): number[] {
    return this.state.sent;
  }
}
const Mailers = entity<Mailer>("mailer");

for (const store of ["exclusive", "shared"]) {
  const open = async (nodes: Nodes, id: string, sent: () => unknown): Promise<Entities> => {
    const { clock } = nodes;
    const entities = store === "shared"
      ? await nodes.start(id, () => {})
      : await nodes.run(Entities.open(new ActorSystem({ clock }), { store: nodes.store }));
    const send = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve)).then(sent);
    entities.host(Mailers, () => new Mailer(send), { handlerTimeout: Infinity });
    return entities;
  };

  Deno.test(`close waits for running and queued handlers, and the running one can call actors (${store})`, async () => {
    await using nodes = new Nodes(new MemoryStore({ shards: 2 }));
    let calls = 0;
    const entities: Entities = await open(nodes, "a", () => calls++ === 0 && ask(entities.at(Mailers, "other")).sent());
    const replies = [0, 1].map((n) => ask(entities.at(Mailers, "smtp")).mail({ n, ms: 50_000 }, { timeout: Infinity }));
    await nodes.clock.advance(100);
    const closed = entities.close({ timeout: 120_000 });
    await nodes.clock.advance(100_000);
    assertEquals(await nodes.run(Promise.all([...replies, closed]), 1_000), [1, 2, undefined]);
  });

  Deno.test(`close leaves stored tells to the next process once its time is up (${store})`, async () => {
    await using nodes = new Nodes(new MemoryStore({ shards: 2 }));
    let calls = 0;
    const first = await open(nodes, "a", () => calls++);
    await nodes.run(ask(first.at(Mailers, "list")).queue({ count: 50 }));
    await nodes.clock.advance(500);
    await nodes.run(first.close({ timeout: 1_000 }), 1_500);
    const second = await open(nodes, "b", () => calls++);
    await nodes.clock.advance(20_000);
    assertEquals(await nodes.run(ask(second.at(Mailers, "smtp")).sent()), Array.from({ length: 50 }, (_, n) => n));
    assertEquals([calls, nodes.failures], [50, []]);
    await nodes.run(second.close());
  });
}
