// Work that Cinema retries while the store refuses it. In virtual time.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, MailboxFullError, MethodActor } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  StoreError,
  workflow,
} from "../../../../src/durable/mod.ts";
import { reportRetry } from "../../../../src/durable/shard/store_retries.ts";
import { NotStoredError, ShardLostError } from "../../../../src/keyed/errors.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../engines.ts";

const FULL = new StoreError("full", "No room");
const Jobs = workflow<void, void>("job");

/** Processes whose store fails the calls named in `refused` with `error`. */
class Refusing extends Simulation {
  readonly refused: Set<string> = new Set();
  readonly #log = recordLog();
  readonly #store = new MemoryStore({ shards: 1 });
  readonly #systems: ActorSystem[] = [];
  error: Error = FULL;

  constructor() {
    super({ seed: 1 });
  }

  open(host = "a"): Promise<Entities> {
    return this.start(host, (process) => {
      const shared = onlyShared(sharedStoreOf(this.#store, process.clock));
      const store = interceptedStore(process.reach(shared), {
        commit: (commit) =>
          this.refused.has("commit") ? Promise.resolve({ kind: "failed", error: this.error }) : commit(),
        call: (call, method) => this.refused.has(method) ? Promise.reject(this.error) : call(),
      });
      const system = new ActorSystem(process);
      this.#systems.push(system);
      return Entities.open(system, { store });
    });
  }

  /** Waits a while, and returns the subjects of the records that name the refusal. Then the store works again. */
  async reported(): Promise<string[]> {
    await this.advance(10_000);
    this.refused.clear();
    await this.advance(60_000);
    const records = this.#log.records.filter(({ code, message }) =>
      code === "store-refused" && /No room/.test(message)
    );
    return [...new Set(records.map(({ subject }) => subject))];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#log;
    await this.run(Promise.all(this.#systems.map((system) => system.shutdown())));
  }
}

test("a queue logs that the store refuses to begin its job, and begins it later", async () => {
  await using sim = new Refusing();
  const entities = await sim.open();
  entities.host(Jobs, (_, { step }) => step("work", () => {}), { queue: { concurrency: 1 } });
  await sim.run(entities.pauseQueue(Jobs));
  await sim.run(entities.at(Jobs, "a").start());
  await sim.run(entities.resumeQueue(Jobs));
  sim.refused.add("commit");
  assertEquals(await sim.reported(), ["job"]);
  await sim.run(entities.at(Jobs, "a").result());
});

test("a queue logs that the store refuses its dispatcher", async () => {
  await using sim = new Refusing();
  const open = async (host: string) => {
    const entities = await sim.open(host);
    entities.host(Jobs, () => Promise.resolve(), { queue: { concurrency: 1 } });
    return entities;
  };
  const first = await open("a");
  await sim.run(first.pauseQueue(Jobs));
  await sim.run(first.close());
  sim.refused.add("commit");
  await open("b");
  assertEquals(await sim.reported(), ["job"]);
});

test("a workflow logs that the store refuses the result of its step", async () => {
  await using sim = new Refusing();
  const entities = await sim.open();
  entities.host(Jobs, (_, { step }) => step("work", () => void sim.refused.add("commit")));
  await sim.run(entities.at(Jobs, "a").start());
  assertEquals(await sim.reported(), ["job"]);
  await sim.run(entities.at(Jobs, "a").result());
});

test("a shard logs that the store refuses to delete a tell that an actor by key has handled", async () => {
  await using sim = new Refusing();
  class Mailer extends MethodActor {
    mail(): void {
      sim.refused.add("commit");
    }
  }
  class Order extends DurableMethodActor<object> {
    place(_: object, ctx: DurableContextOf<Order>): void {
      ctx.tell(Mailers, "a", { type: "mail" });
    }
  }
  const Mailers = entity<Mailer>("mailer");
  const Orders = entity<Order>("order");
  const entities = await sim.open();
  entities.hostInMemory(Mailers, () => new Mailer());
  entities.host(Orders, () => new Order({}));
  await sim.run(ask(entities.at(Orders, "a")).place({}));
  assertEquals(await sim.reported(), ["~outbox"]);
});

for (const [reason, subjects] of [["full", ["job"]], ["unreachable", []]] as const) {
  test(`a claim that fails with the reason "${reason}" is logged for ${JSON.stringify(subjects)}`, async () => {
    await using sim = new Refusing();
    const entities = await sim.open();
    sim.error = new StoreError(reason, "No room");
    sim.refused.add("take");
    entities.host(Jobs, () => Promise.resolve());
    assertEquals(await sim.reported(), [...subjects]);
  });
}

test("reportRetry() logs neither the loss of a shard nor an error that the store has not caused", async () => {
  using log = recordLog();
  const system = new ActorSystem();
  const about = { target: "/job/a", messageType: "grant" };
  reportRetry(system, "job", new NotStoredError("Lost", { ...about, cause: new ShardLostError("Taken") }));
  reportRetry(system, "job", new MailboxFullError("Full", about));
  await system.shutdown();
  assertEquals(log.records, []);
});
