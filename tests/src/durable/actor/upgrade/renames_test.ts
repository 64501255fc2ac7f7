// A rename without a migration holds an actor, and no other change of the code does.

// deno-lint-ignore-file no-explicit-any
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { type Migration, SqliteStore } from "../../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { inFolder } from "../../../../support/folder.ts";
import { needs } from "../../../../support/permissions.ts";
import { type Act, deploy, type Release } from "./releases.ts";

needs("read", "write");

const put = (fields: object): Act => (actor) => void Object.assign(actor.state, fields);
const read: Act = (actor) => ({ ...actor.state });

const UNRELATED: Migration = { state: (old) => old };

/** The migration that an error shows. */
function migrationIn(error: string): Migration {
  assertMatch(error, /^ActorHeldError/);
  return new Function(`return ${/migration (\{.*\})/.exec(error)![1]}`)();
}

Deno.test("a renamed field holds its actor, until the migration in the error is appended", async () => {
  const store = new AuditedStore();
  await deploy(store, { state: { deep: { "in euros": 0 } } }, put({ deep: { "in euros": 100 } }));
  const state = { deep: { balance: 0 } };
  const migration = migrationIn(await deploy(store, { state }, read));
  assertMatch(await deploy(store, { state, migrations: [UNRELATED] }, read), /^ActorHeldError/);
  assertEquals(await deploy(store, { state, migrations: [UNRELATED, migration] }, read), { deep: { balance: 100 } });
});

Deno.test("other keys in a dictionary of the initial state or an initial row hold no actor", async () => {
  for (const [before, after] of [["2030", "2031"], ["eu-west", "us-east"]] as const) {
    const store = new AuditedStore();
    const releaseOf = (key: string): Release => ({ state: { by: { [key]: 0 } }, rows: { all: { by: { [key]: 0 } } } });
    await deploy(store, releaseOf(before), ({ state, all }) => {
      state.by[before] = 5;
      all.set(0, { by: { [before]: 5 } });
    });
    const found = await deploy(store, releaseOf(after), ({ state, all }) => ({ state: state.by, row: all.get(0).by }));
    assertEquals(found, { state: { [before]: 5, [after]: 0 }, row: { [before]: 5, [after]: 0 } });
  }
});

Deno.test("a rename to an identifier holds its actor, also beside names that look like keys", async () => {
  const renames = [
    [{ "2fa": false }, { "2fa": true }, { twoFactor: false }],
    [{ of: { "a-b": 0, "c-d": 0 } }, { of: { "a-b": 0, "c-d": 1 } }, { of: { "a-b": 0, cD: 0 } }],
  ] as const;
  for (const [before, stored, after] of renames) {
    const store = new AuditedStore();
    await deploy(store, { state: before }, put(stored));
    assertMatch(await deploy(store, { state: after }, read), /^ActorHeldError/);
  }
});

Deno.test("an empty migration keeps a dropped field with its data, and excuses no later rename", async () => {
  for (const place of ["state", "row"]) {
    const store = new AuditedStore();
    const releaseOf = (fields: object): Release => place === "state" ? { state: fields } : { rows: { all: fields } };
    const stored = { nickname: "Ada", euros: 5 };
    const readBack: Act = ({ state, all }) => ({ ...place === "state" ? state : all.get(0) });
    await deploy(
      store,
      releaseOf({ nickname: "", euros: 0 }),
      place === "state" ? put(stored) : ({ all }) => void all.set(0, stored),
    );
    const optional = releaseOf({ euros: 0, visits: 0 });
    assertMatch(
      await deploy(store, optional, readBack),
      /^ActorHeldError.*an empty migration, \{\}\. If this is a rename/,
    );
    await deploy(store, { ...optional, migrations: [{}] });
    const renamed = { ...releaseOf({ cents: 0, visits: 0 }), migrations: [{}] };
    assertMatch(await deploy(store, renamed, readBack), /^ActorHeldError.*dropped euros/);
    assertEquals(await deploy(store, { ...optional, migrations: [{}] }, readBack), { ...stored, visits: 0 });
  }
});

Deno.test("a late migration that copies the old field and keeps it ends the hold", async () => {
  const store = new AuditedStore();
  await deploy(store, { state: { euros: 0 } }, put({ euros: 100 }));
  await deploy(store, { state: { balance: 0 } });
  const migrations = [{ state: (old: any) => ({ ...old, balance: old.euros }) }];
  assertEquals((await deploy(store, { state: { balance: 0 }, migrations }, read)).balance, 100);
});

Deno.test("a migration may keep the field that it converts, while the release adds another", async () => {
  const convert = (old: any) => ({ ...old, cents: old.euros * 100 });
  const after = { cents: 0, currency: "EUR" };
  for (const place of ["state", "row"]) {
    const migrations = [place === "state" ? { state: convert } : { collections: { all: convert } }];
    const releaseOf = (fields: object): Release => place === "state" ? { state: fields } : { rows: { all: fields } };
    const write = (fields: object): Act => place === "state" ? put(fields) : ({ all }) => void all.set(0, fields);
    const cents: Act = ({ state, all }) => (place === "state" ? state : all.get(0)).cents;
    const outcomes = [];
    // The migration only passes on `owner`, which may have become `currency`.
    for (const owner of ["", "ada"]) {
      const store = new AuditedStore();
      await deploy(store, releaseOf({ euros: 0, owner: "" }), write({ euros: 2, owner }));
      outcomes.push(await deploy(store, { ...releaseOf(after), migrations }, cents));
    }
    assertEquals(outcomes[0], 200, place);
    assertMatch(outcomes[1], /^ActorHeldError.*dropped owner/);
  }
});

Deno.test("a renamed field holds an actor whose data is only in its events", async () => {
  const stateWith = (field: string) =>
    Object.assign(
      new class {
        paid(this: any): void {
          this[field] += 100;
        }
      }(),
      { [field]: 0 },
    );
  const store = new AuditedStore();
  await deploy(store, { state: stateWith("euros") }, (actor) => actor.persist({ type: "paid" }));
  const state = stateWith("balance");
  const migration = migrationIn(await deploy(store, { state }, read));
  assertEquals(await deploy(store, { state, migrations: [migration] }, read), { balance: 100 });
});

Deno.test("a rollback past a rename holds an actor that the newer code has created", async () => {
  const store = new AuditedStore();
  await deploy(store, { state: { euros: 0 } });
  await deploy(store, { state: { balance: 0 } }, put({ balance: 100 }));
  assertMatch(await deploy(store, { state: { euros: 0 } }, read), /^ActorHeldError/);
});

Deno.test("a renamed field of a row fails its readers, until the migration in the error is appended", async () => {
  const store = new AuditedStore();
  await deploy(store, { rows: { users: { banned: false } } }, ({ users }) => {
    users.set("eve", { banned: true });
    users.set("ada", { banned: false });
  });
  const rows = { users: { blocked: false } };
  assertEquals(await deploy(store, { rows }, ({ users }) => users.get("ada").blocked), false);
  const readEve: Act = ({ users }) => users.get("eve");
  const migration = migrationIn(await deploy(store, { rows }, readEve));
  assertMatch(await deploy(store, { rows, migrations: [UNRELATED] }, readEve), /^ActorHeldError/);
  assertEquals(await deploy(store, { rows, migrations: [UNRELATED, migration] }, readEve), { blocked: true });
});

Deno.test("a replaced collection holds its actor, until a release declares both", async () => {
  const store = new AuditedStore();
  await deploy(store, { rows: { seats: true } }, ({ seats }) => void seats.set("A1", true));
  assertStringIncludes(await deploy(store, { rows: { places: true } }, read), 'pass "seats" to new Collection()');
  await deploy(store, { rows: { seats: true, places: true } });
  assertEquals(await deploy(store, { rows: { places: true } }, read), {});
});

Deno.test("an array that a collection has replaced holds its actor only while it has items", async () => {
  const store = new AuditedStore();
  const rows = { seats: true };
  await deploy(store, { state: { seats: [] } }, put({ seats: ["A1"] }));
  assertStringIncludes(await deploy(store, { rows }, read), "its items are not in the collection");
  await deploy(store, { state: { seats: [] }, rows }, put({ seats: [] }));
  assertEquals(await deploy(store, { rows }, ({ seats }) => seats.size), 0);
});

Deno.test("no sequence of additions, removals and rollbacks holds an actor", async () => {
  // Each letter is a field of the state, a field of a row, and a collection. The actor writes under the release with !.
  const sequences = ["xy! x xz", "x xy! x xz", "x xy! x xy x xz", "xy x xz! xy", "xy! xyz xz", "xy! x xz xy xz"];
  const releaseOf = (letters: string[]): Release => {
    const state = Object.fromEntries(letters.map((letter) => [letter, 0]));
    const collections = Object.fromEntries(letters.map((letter) => [`${letter}s`, true]));
    return { state, rows: { ...collections, all: state } };
  };
  for (const sequence of sequences) {
    const store = new AuditedStore();
    let letters: string[] = [];
    const write: Act = (actor) => {
      for (const letter of letters) actor.state[letter] = 1;
      actor[`${letters.at(-1)}s`].set(0, true);
      actor.all.set(0, { ...actor.state });
    };
    for (const release of sequence.split(" ")) {
      letters = [...release.replace("!", "")];
      await deploy(store, releaseOf(letters), release.endsWith("!") ? write : undefined);
    }
    assertEquals(await deploy(store, releaseOf(letters), ({ state, all }) => state.x + all.get(0).x), 2, sequence);
  }
});

Deno.test("a field is not dropped if it has its default, becomes a getter, or is inside null or a dictionary", async () => {
  const withGetter = {
    get a(): number {
      return 2;
    },
    b: 0,
  };
  const changes: [before: object, stored: object, after: object][] = [
    [{ a: { n: 0 }, n: 0 }, { n: 1 }, { b: 0, n: 0 }],
    [{ a: 0 }, { a: 1 }, withGetter],
    [{ a: { n: 0 } }, { a: { n: 1 } }, { a: null, b: 0 }],
    [{ a: { n: 0 } }, { a: { n: 1 } }, { a: {}, b: 0 }],
  ];
  for (const [before, stored, after] of changes) {
    const store = new AuditedStore();
    await deploy(store, { state: before }, put(stored));
    assertEquals(await deploy(store, { state: after }, ({ state }) => state.b), 0);
  }
});

Deno.test("a stored rollback, a collection's name and numbered timers keep their meaning", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await store.import(new Blob([await Deno.readFile(new URL("rollback.jsonl", import.meta.url))]).stream());
    const state = { n: 0, theme: "" };
    assertMatch(await deploy(store, { state, rows: { places: true } }, read), /^ActorHeldError.*collection "seats"/);
    const timers = async () => (await new Response(store.export()).text()).match(/"timer":"act(#2)?"/g);
    assertEquals((await timers())?.length, 2);
    assertEquals(await deploy(store, { state, rows: { seats: true } }, (_, ctx) => ctx.cancelLater("act")), undefined);
    assertEquals(await timers(), null);
  }));
