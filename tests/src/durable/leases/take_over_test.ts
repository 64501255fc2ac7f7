// A service without a node, beside a later process that takes some of its kinds over. In virtual time.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { ActorSystem, ask, AskTimeoutError, MethodActor } from "../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../../src/durable/mod.ts";
import { HEARTBEAT_MS, LEASE_MS } from "../../../../src/keyed/limits.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../engines.ts";

class Notes extends DurableMethodActor<{ texts: string[] }> {
  note({ text }: { text: string }): string[] {
    this.state.texts.push(text);
    return this.state.texts;
  }

  remind({ ms }: { ms: number }, ctx: DurableContextOf<Notes>): void {
    ctx.runLater(ms, { type: "note", text: "timer" });
  }

  tellLog(_: object, ctx: DurableContextOf<Notes>): void {
    ctx.tell(Logs, "a", { type: "note", text: "tell" });
  }
}
const Orders = entity<Notes>("order");
const Logs = entity<Notes>("log");
const Jobs = workflow<void, void>("job");

class Processes extends Simulation {
  /** Where each job's step has ended, and where each singleton has started. */
  readonly runs: string[] = [];
  readonly #store = new MemoryStore({ shards: 4 });

  constructor() {
    super({ seed: 1 });
  }

  open(host: string, ...kinds: (typeof Orders)[]): Promise<Entities> {
    return this.start(host, async (process) => {
      const store = process.reach(onlyShared(sharedStoreOf(this.#store, process.clock)));
      const entities = await Entities.open(new ActorSystem(process), { store });
      for (const kind of kinds) entities.host(kind, () => new Notes({ texts: [] }));
      return entities;
    });
  }

  async openWorker(host: string): Promise<Entities> {
    const entities = await this.open(host);
    entities.host(Jobs, async (_, { key, sleep, step }) => {
      await sleep(5_000);
      await step("work", () => void this.runs.push(`${key} on ${host}`));
    }, { queue: { concurrency: 1 } });
    return entities;
  }
}

test("a service keeps its other kinds while a script has one, and says so", async () => {
  using log = recordLog();
  const sim = new Processes();
  const service = await sim.open("service", Orders, Logs);
  await sim.advance(2_000);
  await sim.open("script", Orders);
  await sim.advance(4_000);
  assertEquals(await sim.run(ask(service.at(Logs, "a")).note({ text: "a" })), ["a"]);
  await assertRejects(() => sim.run(ask(service.at(Orders, "a")).note({ text: "a" })), AskTimeoutError, "(alone)");
  await sim.run(service.system.shutdown());
  assertEquals(log.records.map(({ code, subject }) => ({ code, subject })), [{ code: "taken-over", subject: "order" }]);
});

for (const [end, limitMs] of [["closes", 0], ["crashes", LEASE_MS]] as const) {
  test(`a service resumes its jobs without a message when the process that has taken them over ${end}`, async () => {
    using _ = recordLog();
    const sim = new Processes();
    const service = await sim.openWorker("service");
    await sim.run(service.at(Jobs, "a").start());
    const release = await sim.openWorker("release");
    await sim.advance(8_000);
    await sim.run(release.at(Jobs, "b").start());
    await sim.advance(4_500);
    if (end === "closes") await sim.run(release.close());
    else sim.crash("release");
    await sim.advance(limitMs + 2 * HEARTBEAT_MS);
    assertEquals(sim.runs, ["a on release", "b on service"]);
  });
}

test("a service starts its singleton again when the process that has taken it over closes", async () => {
  using _ = recordLog();
  const sim = new Processes();
  const open = async (host: string) => {
    class Poller extends MethodActor {
      override started(): void {
        sim.runs.push(host);
      }

      poll(): void {}
    }
    const entities = await sim.open(host);
    entities.hostInMemory(entity<Poller>("poller"), () => new Poller(), { always: ["a"] });
    await sim.advance(15_000);
    return entities;
  };
  await open("service");
  const script = await open("script");
  await sim.run(script.close());
  await sim.advance(15_000);
  assertEquals(sim.runs, ["service", "script", "service"]);
});

test("an old process claims nothing while the new one runs, even a shard that has no owner", async () => {
  using _ = recordLog();
  const sim = new Processes();
  const old = await sim.open("old", Orders);
  await sim.advance(2_000);
  const next = await sim.open("next", Orders);
  await sim.advance(4_000);
  const events: string[] = [];
  old.events.pipeTo(new WritableStream({ write: ({ kind }) => void events.push(kind) }));
  // The store then takes seconds for each call of the new process, and so for the end of its lease.
  sim.setDelay([1_500, 1_500], ["next"], ["store"]);
  const closed = next.close();
  await sim.advance(2_900);
  assertEquals(events, []);
  await sim.run(closed);
});

test("an old process closes promptly while its calls wait for the new one", async () => {
  using _ = recordLog();
  const sim = new Processes();
  const old = await sim.open("old", Orders);
  await sim.run(ask(old.at(Orders, "a")).note({ text: "a" }));
  await sim.open("next", Orders);
  await sim.advance(4_000);
  const told = old.at(Orders, "a").doSend({ type: "note", text: "b" });
  const startedAt = sim.now;
  await sim.run(old.close({ timeout: 10_000 }));
  assertLess(sim.now - startedAt, 3_000);
  assertEquals(await told, "closed");
});

test("a timer waits for the earlier tell of a shard that another process has taken over", async () => {
  using _ = recordLog();
  const sim = new Processes();
  const service = await sim.open("service", Orders);
  await sim.run(ask(service.at(Orders, "a")).tellLog({}));
  const script = await sim.open("script", Orders);
  await sim.advance(4_000);
  service.host(Logs, () => new Notes({ texts: [] }));
  await sim.run(ask(service.at(Logs, "a")).remind({ ms: 1_000 }));
  await sim.advance(10_000);
  await sim.run(script.close());
  await sim.advance(5_000);
  assertEquals(await sim.run(ask(service.at(Logs, "a")).note({ text: "end" })), ["tell", "timer", "end"]);
});

test("a service that closes while a timer waits for a lost shard leaves no timer behind", async () => {
  using _ = recordLog();
  const sim = new Processes();
  const service = await sim.open("service", Orders);
  await sim.run(ask(service.at(Orders, "a")).tellLog({}));
  await sim.open("script", Orders);
  await sim.advance(4_000);
  service.host(Logs, () => new Notes({ texts: [] }));
  await sim.run(ask(service.at(Logs, "a")).remind({ ms: 1_000 }));
  await sim.advance(3_000);
  await sim.run(service.close());
  await sim.advance(1_000);
  const { clock } = service.system;
  const schedule = clock.schedule.bind(clock);
  let timers = 0;
  clock.schedule = (...args) => {
    timers++;
    return schedule(...args);
  };
  await sim.advance(5_000);
  assertEquals(timers, 0);
});
