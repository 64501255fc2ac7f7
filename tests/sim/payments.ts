// Payments between durable actors in virtual time, on a store that fails in every way, while other processes take it
// over and actors rest. A judge compares what everybody is told with what can be true, and in the end the books.

import { ActorSystem, MessageError, type Random } from "../../mod.ts";
import { Entities, type MemoryStore, NotStoredError, type Store } from "../../src/durable/mod.ts";
import type { ExclusiveStore } from "../../src/store/store.ts";
import { ManualClock, SeededRandom } from "../../src/testing/spi.ts";
import { AuditedStore } from "../support/audited.ts";
import { type AccountMessage, Kept, KeptAccount, Plain, PlainAccount } from "../src/durable/accounts.ts";
import { type Fault, FaultyStore } from "../src/durable/faulty_store.ts";
import { engineOf } from "../src/durable/engines.ts";

const FAULTS: readonly Fault[] = ["full", "refused", "lost before", "lost after", "late"];
const KINDS = [Plain, Kept];
/** Accounts that pay, of each kind, and how often each does. */
const PAYERS = 3;
const PAYMENTS = 12;
/** Timers of each kind that go off one after the other. */
const ALARMS = 4;

type Kind = typeof Plain;

/** One world from a seed; returns what was wrong with it. */
export async function play(seed: number): Promise<string[]> {
  const world = new World(new SeededRandom(seed), seed % 2 === 0);
  await world.run();
  return world.problems;
}

class World {
  readonly problems: string[] = [];
  readonly #random: Random;
  readonly #clock: ManualClock = new ManualClock();
  readonly #memory: MemoryStore;
  readonly #store: FaultyStore;
  readonly #systems: ActorSystem[] = [];
  /** How many entries of an account somebody was told of. */
  readonly #told: Map<string, number> = new Map();
  /** Those of the process that runs now. Others that ran before do not know that they have lost the store. */
  #entities!: Entities;
  #isOver = false;

  constructor(random: Random, forgets: boolean) {
    this.#random = random;
    this.#memory = new AuditedStore({ forgets });
    this.#store = new FaultyStore(this.#memory, this.#clock, random);
  }

  async run(): Promise<void> {
    this.#store.fault = () => this.#random.next() > 0.2 ? undefined : this.#pick(FAULTS);
    await this.#begin();
    const keys = Array.from({ length: PAYERS }, (_, n) => `payer ${n}`);
    const work = KINDS.flatMap((kind) => [...keys.map((key) => this.#pay(kind, key)), this.#wake(kind)]);
    const readers = KINDS.flatMap((kind) => [...keys, "alarm"].map((key) => this.#read(kind, key)));
    Promise.all(work).then(() => this.#isOver = true);
    for (let steps = 0; !this.#isOver && steps < 5_000; steps++) {
      await this.#clock.advance(100);
      if (this.#random.next() < 0.05) await this.#begin();
    }
    if (!this.#isOver) this.problems.push("the clients do not come to their end");
    this.#isOver = true;
    await this.#clock.advance(70_000);
    await Promise.all(readers);
    // The last process finds a store without faults.
    await this.#begin(this.#memory);
    await this.#clock.advance(300_000);
    await this.#judge(engineOf(this.#memory));
    const down = Promise.all(this.#systems.map((system) => system.shutdown()));
    await this.#clock.advance(20_000);
    await down;
  }

  /** A process takes the store over. */
  async #begin(store: Store = this.#store): Promise<void> {
    const system = new ActorSystem({ clock: this.#clock, onUnobservedFailure: () => {} });
    this.#systems.push(system);
    const entities = await Entities.open(system, { store });
    entities.host(Plain, () => new PlainAccount(), { idleTimeout: 500 });
    entities.host(Kept, () => new KeptAccount(), { idleTimeout: 500 });
    this.#entities = entities;
  }

  /** Pays one cent after the other. */
  async #pay(kind: Kind, key: string): Promise<void> {
    for (let n = 1; n <= PAYMENTS; n++) {
      // Sometimes so long that the actor rests.
      if (this.#random.next() < 0.3) await this.#sleep(this.#random.next() * 2_000);
      const left = await this.#change(kind, key, `${n}`, { type: "pay", to: `receiver ${n % PAYERS}`, n: 1 });
      if (left !== -n) this.problems.push(`payment ${n} of ${kind.name}/${key} was answered with ${left}`);
      this.#told.set(kind.name + key, n);
    }
  }

  /** Sets one timer after the other. */
  async #wake(kind: Kind): Promise<void> {
    for (let n = 1; n <= ALARMS; n++) {
      await this.#change(kind, "alarm", `${n}`, { type: "later", ms: this.#random.next() * 1_000, n: 1 });
      while (!this.#isOver && (this.#told.get(`${kind.name}alarm`) ?? 0) < n) await this.#sleep(50);
    }
  }

  /** Sends a change until it is answered: as it may be sent again without a key only where nothing has happened. */
  async #change(kind: Kind, key: string, id: string, message: AccountMessage): Promise<unknown> {
    while (!this.#isOver) {
      const options = this.#random.next() < 0.5 ? { idempotencyKey: id } : {};
      try {
        const answer = this.#entities.at(kind, key, options).send(message, { timeout: 60_000 });
        answer.catch(isAwaitedBelow);
        if (this.#random.next() < 0.5) await this.#look(kind, key);
        return await answer;
      } catch (error) {
        if (!(error instanceof MessageError)) throw error;
        if (!(error instanceof NotStoredError) && error.outcome !== "not-delivered") {
          this.problems.push(`${message.type} ${id} of ${kind.name}/${key}: ${error}`);
          return undefined;
        }
        await this.#sleep(1);
        await this.#look(kind, key);
      }
    }
    return undefined;
  }

  /** Looks at an account again and again. */
  async #read(kind: Kind, key: string): Promise<void> {
    while (!this.#isOver) {
      await this.#sleep(this.#random.next() * 100);
      await this.#look(kind, key);
    }
  }

  /** Whoever is told of a change, by an answer or by an error, is never told later that there was none. */
  async #look(kind: Kind, key: string): Promise<void> {
    const name = kind.name + key;
    const told = this.#told.get(name) ?? 0;
    const seen = await this.#entriesOf(kind, key);
    if (seen === undefined) return;
    if (seen < told) this.problems.push(`${kind.name}/${key} has ${seen} entries, after it had ${told}`);
    this.#told.set(name, Math.max(seen, this.#told.get(name) ?? 0));
  }

  /** How many entries an account has; undefined where it cannot be asked now. */
  async #entriesOf(kind: Kind, key: string): Promise<number | undefined> {
    const account = this.#entities.at(kind, key);
    const isAsked = this.#random.next() < 0.8;
    try {
      if (isAsked) return (await account.send({ type: "list" })).length;
      await account.send({ type: "add", n: this.#pick([13, 666]) });
      this.problems.push(`${kind.name}/${key} has taken what it cannot take`);
    } catch (error) {
      const text = error instanceof Error && error.cause instanceof Error ? error.cause.message : `${error}`;
      const after = /after (\d+)$/.exec(text);
      if (after !== null) return Number(after[1]);
      if (!(error instanceof MessageError)) throw error;
    }
    return undefined;
  }

  /** What was paid has arrived, once, and nothing is left over. */
  async #judge(engine: ExclusiveStore): Promise<void> {
    for (const kind of KINDS) {
      let paid = 0;
      let received = 0;
      for (const key of await Array.fromAsync(this.#entities.keys(kind))) {
        const list = await this.#entities.at(kind, key).send({ type: "list" });
        if (key === "alarm" && list.length !== ALARMS) this.problems.push(`${list.length} alarms of ${kind.name}`);
        else if (key.startsWith("payer")) paid += list.length;
        else if (key.startsWith("receiver")) received += list.length;
      }
      const due = PAYERS * PAYMENTS;
      if (paid !== due || received !== due) this.problems.push(`${kind.name}: ${paid} paid, ${received} arrived`);
    }
    const tells = await engine.tells(undefined);
    if (tells.length > 0) this.problems.push(`${tells.length} messages are left`);
    const seqs = new Map<string, number>();
    for (const { stream: entityId, seq } of (await engine.history(Kept.name, 0)).events) {
      if (seq !== (seqs.get(entityId) ?? 0) + 1) this.problems.push(`event ${seq} of ${entityId} is out of order`);
      seqs.set(entityId, seq);
    }
  }

  #pick<T>(values: readonly T[]): T {
    return values[Math.floor(this.#random.next() * values.length)]!;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.schedule(ms, resolve));
  }
}

function isAwaitedBelow(): void {}
