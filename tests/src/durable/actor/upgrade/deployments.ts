// Random states, messages and chains of releases. An actor that is restarted, compacted, exported and imported at
// random moments must answer like the model: an object in memory that is never stored, and that each release upgrades
// at once.

// deno-lint-ignore-file no-explicit-any
import { assert, assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../../mod.ts";
import { DurableActor, Entities, entity, type Migration, type Store } from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import type { Seeded } from "../../../../support/seeded.ts";

/** A store, and what an operator may do with it between two processes. */
export interface Storage {
  readonly store: Store;
  compact?(): Promise<unknown>;
  /** Exports the store, and imports it into a new one. */
  transfer?(): Promise<void>;
}

interface Sort {
  initial(n: number): unknown;
  change(state: any, name: string, n: number): void;
}

/** The types of state field, each with its initial value and its mutation. `n` is a small random number. */
const SORTS: Record<string, Sort> = {
  counter: { initial: (n) => n, change: (state, name, n) => state[name] = (state[name] ?? 0) + n },
  choice: { initial: (n) => n % 2, change: (state, name, n) => state[name] = n % 2 },
  erasable: { initial: (n) => n, change: (state, name, n) => n % 2 === 0 ? delete state[name] : state[name] = n },
  list: { initial: () => [], change: (state, name, n) => state[name].push(n) },
  words: {
    initial: () => Object.create(null),
    change: (state, name, n) => {
      const word = ["constructor", "toString", "tea"][n % 3]!;
      state[name][word] = (state[name][word] ?? 0) + 1;
    },
  },
  rounds: {
    initial: () => ({ all: [], current: { points: 0 } }),
    change: ({ ...state }, name, n) => {
      if (n < 3) state[name].all.push(state[name].current = { points: 0 });
      else state[name].current.points += n;
    },
  },
  cart: {
    initial: () => ({
      items: [],
      get count() {
        return (this as any).items.length;
      },
    }),
    change: (state, name, n) => state[name].items.push(n),
  },
  token: { initial: () => crypto.randomUUID(), change: () => {} },
};

interface Field {
  readonly id: number;
  readonly sort: string;
  readonly name: string;
  /** Undefined for an optional field, which the initial state does not have. */
  readonly seed: number | undefined;
}

interface Release {
  readonly fields: readonly Field[];
  readonly migrations: readonly Migration[];
  readonly hasEvents: boolean;
}

const initialOf = ({ fields }: Release): any =>
  Object.fromEntries(fields.filter((f) => f.seed !== undefined).map((f) => [f.name, SORTS[f.sort]!.initial(f.seed!)]));

/** Mutates one field. With `isCounted`, also increments every counter, including those that later releases add. */
function change({ fields }: Release, state: any, { id, n, isCounted }: any): void {
  const field = fields.find((one) => one.id === id);
  if (field !== undefined) SORTS[field.sort]!.change(state, field.name, n);
  if (!isCounted) return;
  for (const { sort, name, seed } of fields) if (sort === "counter" && seed !== undefined) state[name]++;
}

function view({ fields }: Release, state: any, hasTokens: boolean): any {
  const shown = fields.filter(({ sort }) => hasTokens || sort !== "token");
  return JSON.parse(JSON.stringify(Object.fromEntries(shown.map(({ id, name }) => [id, state[name]]))));
}

class Declined extends Rejection<{ state: unknown }> {}

function actorOf(release: Release): () => any {
  class WithEvents {
    changed(fields: unknown): void {
      change(release, this, fields);
    }
  }
  class Subject extends DurableActor<any, any> {
    change({ changes, end }: any): unknown {
      // The handler mutates its message, to check that a rerun gets a fresh copy.
      while (changes.length > 0) {
        if (release.hasEvents) this.persist({ type: "changed", ...changes.shift() } as never);
        else change(release, this.state, changes.shift());
      }
      if (end === "reject") throw new Declined("Declined", { state: view(release, this.state, false) });
      if (end === "lose") return { lowest: NaN };
      return view(release, this.state, false);
    }
    read = ({ hasTokens }: any): unknown => view(release, this.state, hasTokens);
    forget(_: unknown, ctx: any): void {
      ctx.delete();
    }
  }
  return () => new Subject(Object.assign(release.hasEvents ? new WithEvents() : {}, initialOf(release)));
}

function nextRelease(release: Release, random: Seeded, id: number): Release {
  const { fields, migrations } = release;
  const some = fields.length === 0 ? undefined : random.pick(fields);
  const replaced = (field: Partial<Field>) => fields.map((one) => one === some ? { ...one, ...field } : one);
  switch (some === undefined ? 0 : random.below(8)) {
    case 3:
    case 4:
      // A changed default, or the first one of an optional field.
      return { ...release, fields: replaced({ seed: random.below(9) }) };
    case 5: {
      const [from, to] = [some!.name, `renamed${id}`];
      const state = ({ [from]: value, ...rest }: any) => ({ ...rest, [to]: value });
      return { ...release, fields: replaced({ name: to }), migrations: [...migrations, { state }] };
    }
    case 6:
      return { ...release, fields: fields.filter((one) => one !== some) };
    case 7:
      return { ...release, hasEvents: true, migrations: [...migrations, { state: (state) => state }] };
    default: {
      const sort = random.below(3) === 0 ? "counter" : random.pick(Object.keys(SORTS));
      const seed = sort === "choice" && random.below(2) === 0 ? undefined : random.below(9);
      return { ...release, fields: [...fields, { id, sort, name: `field${id}`, seed }] };
    }
  }
}

/** Appends the migration that a release needs if it both drops and adds fields, which would look like a rename. */
function withRemovals(before: Release, release: Release): Release {
  const dropped = before.fields.filter(({ id }) => !release.fields.some((field) => field.id === id));
  if (dropped.length === 0 || Object.keys(initialOf(release)).every((name) => name in initialOf(before))) {
    return release;
  }
  const isKept = ([name]: [string, unknown]) => !dropped.some((field) => field.name === name);
  const state = (old: any) => Object.fromEntries(Object.entries(old).filter(isKept));
  return { ...release, migrations: [...release.migrations, { state }] };
}

/** The reference model: an actor that stays in memory and is never stored. */
class Model {
  /** Undefined until something has made the actor exist. */
  state: any;
  readonly #tokens: Map<number, string> = new Map();

  upgrade(before: Release, release: Release): void {
    if (this.state === undefined) return;
    const initial = initialOf(release);
    for (const { id, name, seed } of release.fields) {
      const known = before.fields.find((one) => one.id === id);
      if (known !== undefined && known.name !== name) this.state[name] = this.state[known.name];
      if (known?.seed === undefined && seed !== undefined) this.state[name] ??= initial[name];
    }
  }

  /** The reply of a message that succeeds. */
  change(release: Release, changes: readonly any[]): unknown {
    const state = this.state ?? initialOf(release);
    const before = JSON.stringify(state);
    for (const one of changes) change(release, state, one);
    // Assigning a field stores the actor, even if the value equals the default.
    const { sort } = release.fields.find(({ id }) => id === changes[0].id)!;
    const isChoice = sort === "choice" || sort === "erasable";
    if (release.hasEvents || isChoice || JSON.stringify(state) !== before) this.state = state;
    return view(release, state, false);
  }

  /** Checks a reply with tokens: each is the one that was seen before, or one that no other actor has. */
  checkRead(release: Release, reply: any, allTokens: Set<string>): void {
    for (const { id } of release.fields.filter(({ sort }) => sort === "token")) {
      if (this.#tokens.has(id)) assertEquals(reply[id], this.#tokens.get(id));
      else assert(typeof reply[id] === "string" && !allTokens.has(reply[id]), `The token ${reply[id]} is not new`);
      this.#tokens.set(id, reply[id]);
      allTokens.add(reply[id]);
      delete reply[id];
      this.state ??= initialOf(release);
    }
    assertEquals(reply, view(release, this.state ?? initialOf(release), false));
  }
}

const Subjects = entity<any>("subject" as never);

/** Runs one random sequence of deployments, and throws if the actors differ from their models. */
export async function playDeployments(storage: Storage, random: Seeded, lives = 12): Promise<void> {
  const models = new Map(["a", "b", "c"].map((key) => [key, new Model()]));
  const allTokens = new Set<string>();
  const retries: { key: string; idempotencyKey: string; message: any; answer: unknown }[] = [];
  let release: Release = { fields: [], migrations: [], hasEvents: random.below(2) === 0 };
  let ids = 0;
  const answerOf = (reply: Promise<unknown>) =>
    reply.catch((error) => error instanceof Declined ? ["declined", error.detail] : `${error.cause ?? error}`);

  for (let life = 0; life < lives; life++) {
    if (life === 0 || random.below(4) > 0) {
      const before = release;
      do release = nextRelease(release, random, ++ids); while (
        release.fields.length < 2 && release.migrations === before.migrations
      );
      release = withRemovals(before, release);
      for (const model of models.values()) model.upgrade(before, release);
    }
    if (random.below(4) === 0) await storage.compact?.();
    if (random.below(6) === 0) await storage.transfer?.();
    await using system = new ActorSystem({ clock: new ManualClock(1_000), onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store: storage.store });
    entities.host(Subjects, actorOf(release), { migrations: release.migrations });
    const at = (key: string, idempotencyKey?: string): any => entities.at(Subjects, key, { idempotencyKey });

    const act = async (key: string, model: Model): Promise<void> => {
      const choice = release.fields.length === 0 ? 0 : random.below(20);
      if (choice < 4) return model.checkRead(release, await at(key).send({ type: "read", hasTokens: true }), allTokens);
      if (choice === 4) {
        await at(key).send({ type: "forget" });
        return void models.set(key, new Model());
      }
      const { id } = random.pick(release.fields);
      const one = () => ({ id, n: random.below(9), isCounted: random.below(2) === 0 });
      const changes = Array.from({ length: choice < 8 ? 1 + random.below(130) : 1 }, one);
      const end = choice === 8 ? "lose" : choice === 9 ? "reject" : "reply";
      const message = { type: "change", changes, end };
      // A duplicate that the store refuses makes the messages behind it run again.
      const retry = random.below(3) === 0 ? retries.findLast((one) => one.key === key) : undefined;
      const again = retry && answerOf(at(key, retry.idempotencyKey).send({ end: "", ...retry.message }));
      const idempotencyKey = random.below(2) === 0 ? `key ${++ids}` : undefined;
      const answer = await answerOf(at(key, idempotencyKey).send(message));
      assertEquals(await again, retry?.answer, "A duplicate gets the first answer");
      if (end === "lose") return assert(`${answer}`.includes("lowest is NaN"), `${answer}`);
      if (end === "reject") assertEquals((answer as unknown[])[0], "declined");
      else assertEquals(answer, model.change(release, changes));
      if (idempotencyKey !== undefined) retries.push({ key, idempotencyKey, message, answer });
    };
    // An actor often gets no message during a release, so its state must later skip several releases.
    for (const key of models.keys()) {
      for (let left = random.below(2) * random.below(6); left > 0; left--) await act(key, models.get(key)!);
    }
    if (life < lives - 1) continue;
    const stored = [...models].filter(([, { state }]) => state !== undefined).map(([key]) => key);
    assertEquals(await Array.fromAsync(entities.keys(Subjects)), stored);
    for (const [key, model] of models) {
      model.checkRead(release, await at(key).send({ type: "read", hasTokens: true }), allTokens);
    }
  }
}
