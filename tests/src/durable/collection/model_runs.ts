// The model check of collections in virtual time, with every fault of a store: in one process, and in a cluster. And in
// real time, on a database.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem, MessageError, Rejection } from "../../../../mod.ts";
import { Entities, type Store } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { FaultyStore } from "../faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { checkShelves, Draw, hostShelves } from "./model.ts";

/** What became of the messages of a run. */
class Answers {
  readonly pending: Promise<void>[] = [];
  readonly wrong: unknown[] = [];
  replies = 0;

  add(reply: Promise<string[]>): void {
    this.pending.push(reply.then((differences) => {
      this.replies++;
      this.wrong.push(...differences);
    }, (error) => {
      const isAskedFor = `${error} ${error.cause}`.includes("As asked");
      const isFault = error instanceof MessageError && error.name !== "ActorFailedError" &&
        error.name !== "ActorHeldError";
      if (!isAskedFor && (error instanceof Rejection || !isFault)) this.wrong.push(error);
    }));
  }

  check(seed: number): void {
    assertEquals(this.wrong.slice(0, 1), [], `seed ${seed}`);
    assert(this.replies > this.pending.length / 5, `seed ${seed}: only ${this.replies} of ${this.pending.length}`);
  }
}

/** Whether a run has async handlers among the synchronous ones. */
const isMixed = (seed: number) => seed % 3 > 0;

async function until<T>(clock: ManualClock, promise: Promise<T>): Promise<T> {
  let isOver = false;
  const end = () => void (isOver = true);
  promise.then(end, end);
  while (!isOver) await clock.advance(50);
  return await promise;
}

/** Runs the model check in three successive processes, on a store whose commits and reads fail at random. */
export async function checkInOneProcess(seed: number, messages: number): Promise<void> {
  const random = new SeededRandom(seed);
  const draw = new Draw(random, isMixed(seed));
  const clock = new ManualClock(1_000);
  const store = new FaultyStore(new AuditedStore({ forgets: seed % 4 === 0 }), clock, random);
  const answers = new Answers();
  for (let life = 0; life < 3; life++) {
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    const entities = await Entities.open(system, { store, cacheSize: draw.of([0, 3_000, 20_000, 1e8]) });
    entities.events.pipeTo(new WritableStream());
    hostShelves(entities);
    const faults = ["full", "refused", "lost before", "lost after", "late"] as const;
    store.fault = () => draw.below(12) === 0 ? draw.of(faults) : undefined;
    store.failsRead = () => draw.below(40) === 0;
    for (let n = 0; n < messages / 3; n++) {
      answers.add(draw.send(entities));
      if (draw.below(3) === 0) await clock.advance(draw.of([1, 5, 30, 30, 100, 500]));
    }
    await until(clock, Promise.all(answers.pending));
    store.fault = () => undefined;
    store.failsRead = () => false;
    await until(clock, checkShelves(entities));
    await until(clock, entities.close().then(() => system.shutdown()));
  }
  answers.check(seed);
}

/** Runs the model check on a cluster whose nodes join, leave, crash and lose their store connection. */
export async function checkInCluster(seed: number, messages: number): Promise<void> {
  const draw = new Draw(new SeededRandom(seed), isMixed(seed));
  await using nodes = new Nodes(new AuditedStore({ forgets: seed % 4 === 0, shards: 4 }));
  const { clock, network } = nodes;
  const running = new Map<string, Entities>();
  let started = 0;
  const start = async (id = `n${started++}`) => running.set(id, await nodes.start(id, hostShelves));
  for (let n = 0; n < 3; n++) await start();
  const answers = new Answers();
  const closing: Promise<void>[] = [];
  for (let n = 1; n <= messages; n++) {
    const [id, entities] = draw.of([...running]);
    answers.add(draw.send(entities));
    if (draw.below(3) === 0) await clock.advance(draw.of([1, 5, 30, 30, 100, 500]));
    if (n % 40 > 0) continue;
    const fault = draw.of(["cut", "cut", "slow", "kill", "close"] as const);
    const link = nodes.link(id);
    if (fault === "cut") link.isCut = true;
    else if (fault === "slow") link.slowMs = 300;
    else {
      running.delete(id);
      if (fault === "close") closing.push(entities.close());
      else {
        network.kill(id, draw.of(["ended", "silent"] as const));
        nodes.stop(id);
      }
      await start();
    }
    clock.schedule(draw.of([300, 12_000]), () => Object.assign(link, { isCut: false, slowMs: 0 }));
    await clock.advance(draw.of([0, 4_000, 11_000]));
  }
  await clock.advance(40_000);
  await until(clock, Promise.all(closing));
  await until(clock, checkShelves(draw.of([...running.values()])));
  answers.check(seed);
}

/** Runs the model check on a real database, in three successive processes with ten concurrent messages. */
export async function checkOnDatabase(database: Store, seed: number, messages: number): Promise<void> {
  const draw = new Draw(new SeededRandom(seed), isMixed(seed));
  const store = new FaultyStore(database);
  const answers = new Answers();
  for (const cacheSize of [1e8, 0, 5_000]) {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store, cacheSize });
    entities.events.pipeTo(new WritableStream());
    hostShelves(entities);
    store.fault = () => draw.below(12) === 0 ? draw.of(["full", "lost before", "lost after"] as const) : undefined;
    for (let n = 1; n <= messages / 3; n++) {
      answers.add(draw.send(entities));
      if (n % 10 === 0) await Promise.all(answers.pending);
    }
    await Promise.all(answers.pending);
    store.fault = () => undefined;
    await checkShelves(entities);
  }
  answers.check(seed);
}
