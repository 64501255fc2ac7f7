// What the timeout of `close` means for the program's code, and for a store or a node that is slow or silent.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, ask, MailboxClosedError, MessageError } from "../../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { add, Kept, KeptAccount, live, Plain, PlainAccount } from "../../durable/accounts.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";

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
    await using nodes = new Nodes(new AuditedStore({ shards: 2 }));
    let calls = 0;
    const entities: Entities = await open(nodes, "a", () => calls++ === 0 && ask(entities.at(Mailers, "other")).sent());
    const replies = [0, 1].map((n) => ask(entities.at(Mailers, "smtp")).mail({ n, ms: 50_000 }, { timeout: Infinity }));
    await nodes.clock.advance(100);
    const closed = entities.close({ timeout: 120_000 });
    await nodes.clock.advance(100_000);
    assertEquals(await nodes.run(Promise.all([...replies, closed]), 1_000), [1, 2, undefined]);
  });

  Deno.test(`close leaves stored tells to the next process once its time is up (${store})`, async () => {
    await using nodes = new Nodes(new AuditedStore({ shards: 2 }));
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

const hostMailers = (nodes: Nodes) => (entities: Entities) => {
  const send = (ms: number) => new Promise<void>((resolve) => nodes.clock.schedule(ms, resolve));
  entities.host(Mailers, () => new Mailer(send), { handlerTimeout: Infinity });
};
const giveUpsIn = ({ records }: ReturnType<typeof recordLog>) => records.filter(({ code }) => code === "close-gave-up");

Deno.test("close() abandons an unresponsive store 1 s after its timeout, and a call in flight has an unknown outcome", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const entities = await nodes.start("a", hostMailers(nodes));
  const mailer = ask(entities.at(Mailers, "smtp"));
  await nodes.run(mailer.mail({ n: 0, ms: 0 }));
  nodes.stop("a");
  const outcome = mailer.mail({ n: 1, ms: 0 }, { timeout: Infinity }).catch((e) => `${e.outcome} ${e.name}`);
  await nodes.clock.advance(100);
  await nodes.run(entities.close({ timeout: 2_000 }), 3_300);
  assertEquals([await outcome, giveUpsIn(log).length, nodes.failures], ["unknown StoreLostError", 1, []]);
});

Deno.test("close() waits for a slow store to commit and to release all shards", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const entities = await nodes.start("a", hostMailers(nodes));
  const mailers = Array.from({ length: 200 }, (_, key) => ask(entities.at(Mailers, `${key}`)));
  await nodes.run(Promise.all(mailers.map((mailer) => mailer.sent())));
  nodes.link("a").slowMs = 350;
  const replies = [0, 1, 2].map((n) => mailers[0]!.mail({ n, ms: 0 }));
  await nodes.run(entities.close({ timeout: 5_000 }), 6_000);
  assertEquals([await Promise.all(replies), giveUpsIn(log)], [[1, 2, 3], []]);
});

Deno.test("close() abandons a handler that outlasts its timeout, and still releases the shards", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const entities = await nodes.start("a", hostMailers(nodes));
  const reply = ask(entities.at(Mailers, "smtp")).mail({ n: 0, ms: 8_000 }, { timeout: Infinity });
  const outcome = reply.catch(({ outcome }) => outcome);
  await nodes.clock.advance(100);
  await nodes.run(entities.close({ timeout: 100 }), 1_100);
  assertEquals([await outcome, giveUpsIn(log)], ["unknown", []]);
  const next = await nodes.start("b", hostMailers(nodes));
  assertEquals(await nodes.run(ask(next.at(Mailers, "smtp")).sent(), 2_000), []);
});

Deno.test("close() waits for forwarded messages that the shard's next owner answers in time", async () => {
  using log = recordLog();
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const entities = await nodes.start("a", hostMailers(nodes));
  const mailer = ask(entities.at(Mailers, "smtp"));
  await nodes.run(mailer.sent());
  await nodes.start("b", hostMailers(nodes));
  await nodes.clock.advance(2_000);
  const replies = [0, 1, 2].map((n) => mailer.mail({ n, ms: n === 0 ? 500 : 4_000 }, { timeout: Infinity }));
  await nodes.clock.advance(100);
  await nodes.run(entities.close({ timeout: 9_000 }));
  assertEquals([await Promise.all(replies), giveUpsIn(log)], [[1, 2, 3], []]);
});

Deno.test("a call to disposed Entities rejects with an error that mentions `await using`", async () => {
  const Jobs = workflow("job", (_: void) => Promise.resolve());
  const entities = await Entities.open();
  entities.host(Jobs);
  await entities[Symbol.asyncDispose]();
  await assertRejects(() => entities.at(Jobs, "a").start(), MailboxClosedError, "await using");
});

Deno.test("close() under load acknowledges or rejects every change, and stores all acknowledged ones", async () => {
  for (let moment = 0; moment < 25; moment++) {
    const clock = new ManualClock();
    const memory = new AuditedStore();
    const store = new FaultyStore(memory, clock, new SeededRandom(moment));
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    const entities = await Entities.open(system, { store });
    for (const [kind, make] of [[Plain, () => new PlainAccount()], [Kept, () => new KeptAccount()]] as const) {
      entities.host(kind, make);
    }
    let answered = 0;
    const clients = [Plain, Kept].flatMap((kind) =>
      Array.from({ length: 5 }, async () => {
        for (;;) {
          try {
            await entities.at(kind, "ada").send({ type: "pay", to: "bob", n: 1 });
            answered++;
          } catch (error) {
            return error;
          }
        }
      })
    );
    await clock.advance(moment * 3);
    const closed = entities.close();
    await clock.advance(1_000);
    await closed;
    for (const error of await Promise.all(clients)) {
      assert(error instanceof MessageError, `${error}`);
      assertEquals(error.outcome, "not-delivered", `${error}`);
    }
    await system.shutdown();
    const after = new ManualClock();
    await live(memory, async (entities) => {
      await after.advance(100);
      for (const key of ["ada", "bob"]) {
        const lists = [Plain, Kept].map((kind) => entities.at(kind, key).send({ type: "list" }));
        assertEquals((await Promise.all(lists)).flat().length, answered, `${key}, closed after ${moment * 3} ms`);
      }
    }, after);
  }
  // What comes later is refused as well.
  const system = new ActorSystem({ clock: new ManualClock() });
  const entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Plain, () => new PlainAccount());
  await entities.close();
  await assertRejects(() => entities.at(Plain, "ada").send(add(1)), MessageError, "are closed");
  await system.shutdown();
});
