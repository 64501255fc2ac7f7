// Needs its own isolate: a process warns only once of each getter, and of few.
// What a durable actor would lose in silence is warned of.

// deno-lint-ignore-file no-explicit-any
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, registerClass } from "../../../../mod.ts";
import { TURNS_PER_GETTER_SCAN } from "../../../../src/durable/actor/limits.ts";
import { Collection, DurableActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";

type Turn = (state: any, rows: Collection<string, any>) => unknown;

async function warningsOf(run: () => unknown): Promise<string[]> {
  const [warnings, { warn }] = [[] as string[], console];
  console.warn = (text) => warnings.push(text);
  try {
    await run();
    return warnings;
  } finally {
    console.warn = warn;
  }
}

/** Runs each list of turns in a process of its own. Returns the replies and the start of each warning, in order. */
async function logOf(processes: Turn[][], initial: () => object = () => ({})): Promise<unknown[]> {
  const [Things, store, log] = [entity<any>("thing" as never), new MemoryStore({ forgets: false }), [] as unknown[]];
  for (const turns of processes) {
    class Thing extends DurableActor<any, any> {
      rows = new Collection<string, any>(this, "rows");
      run({ at }: any) {
        return turns[at]!(this.state, this.rows);
      }
    }
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Things, () => new Thing(initial()) as any);
    for (const at of turns.keys()) {
      const warnings = await warningsOf(async () => {
        const reply = await (entities.at(Things, "a") as any).send({ type: "run", at });
        if (reply !== undefined) log.push(reply);
      });
      log.push(...warnings.map((text) => text.split(" in ")[0]));
    }
  }
  return log;
}

const cartWith = (name: string) => ({
  items: [1],
  get [name](): number {
    return (this.items as number[]).length;
  },
});
const many = (count: number) => Array.from({ length: count }, (_, id) => ({ id }));
const fill: Turn = (state) => void (state.list = many(1_000));
const idle: Turn = () => {};
const addItem = (name: string): Turn => ({ cart }) => (cart.items.push(1), cart[name]);

Deno.test("a getter that becomes a field of a small state is warned of once", async () => {
  const open: Turn = (state) => void (state.cart = cartWith("total"));
  assertEquals(await logOf([[idle, open, addItem("total"), open]]), ["The getter cart.total", 1]);
});

Deno.test("a getter in a large state is warned of in the turn that adds it, and is computed until a load", async () => {
  const open: Turn = (state) => void (state.cart = cartWith("count"));
  const log = await logOf([[fill, open, addItem("count")], [addItem("count")]]);
  assertEquals(log, ["The getter cart.count", 2, 2]);
});

Deno.test("a getter logs a warning wherever a turn adds it to a large state", async () => {
  class Holder {
    cart;
    constructor(cart: object) {
      this.cart = cart;
    }
  }
  registerClass("Holder", Holder, {
    encode: (held) => ({ ...held }),
    decode: (data) => new Holder(data.cart),
  });
  const dated: Turn = (state) => void (state.by = new Map([["a", { at: new Date(0) }]]));
  const cases: [string, ...Turn[][]][] = [
    ["list[0].first", [fill], [idle, ({ list }) => void list.unshift(cartWith("first"))]],
    ["list[500].among", [fill, (state) => void (state.list = many(1_000).with(500, cartWith("among") as any))]],
    ["list[999].moved", [fill, ({ list }) => void (list.reverse()[999] = cartWith("moved"))]],
    ["by[0].cart.mapped", [fill, dated, idle, ({ by }) => void (by.get("a").cart = cartWith("mapped"))]],
    ["holder.cart.held", [fill, dated, idle, (state) => void (state.holder = new Holder(cartWith("held")))]],
    ["by[0].keyed", [idle, (state) => void (state.by = new Map([[cartWith("keyed"), 1]]))]],
    ["holder.cart.few", [idle, (state) => void (state.holder = new Holder(cartWith("few")))]],
  ];
  for (const [path, ...processes] of cases) assertEquals(await logOf(processes), [`The getter ${path}`]);
});

Deno.test("a getter in the state logs a warning even if it returns the value of the field that it replaces", async () => {
  for (const [name, size] of [["small", 0], ["large", 1_000]] as const) {
    for (const reads of [[], [idle, idle, idle]]) {
      const field = name + reads.length;
      const plain: Turn = (state) => void Object.assign(state, { list: many(size), cart: { ...cartWith(field) } });
      const log = await logOf([[plain], [idle, ...reads, (state) => void (state.cart = cartWith(field))]]);
      assertEquals(log, [`The getter cart.${field}`]);
    }
  }
});

Deno.test("a symbol in a new object of a large state is warned of, unless it is not enumerable", async () => {
  const hidden: Turn = (state) => void (state.a = Object.defineProperty({}, Symbol("hidden"), { value: 1 }));
  const shown: Turn = (state) => void (state.b = many(30).map(() => ({ [Symbol("shown")]: 1 })));
  assertEquals(await logOf([[fill, hidden, shown]]), ["The field b[0][Symbol(shown)]"]);
});

Deno.test("a getter defined on an existing object of a large state logs a warning in a later turn", async () => {
  const define: Turn = ({ list }) => void Object.defineProperty(list[3], "id", { get: () => 3 });
  assertEquals(await logOf([[fill, define, ...Array(TURNS_PER_GETTER_SCAN).fill(idle)]]), ["The getter list[3].id"]);
});

Deno.test("a getter of the initial state is warned of only in a place where a load does not restore it", async () => {
  const initial = () => ({ cart: cartWith("initial") });
  const renew: Turn = (state) => void (state.cart = { items: [] });
  assertEquals(await logOf([[fill, renew, addItem("initial")], [addItem("initial")]], initial), [1, 2]);
  const archive: Turn = (state) => void Object.assign(state, { old: state.cart, cart: { items: [] } });
  assertEquals(await logOf([[archive]], initial), ["The getter old.initial"]);
});

Deno.test("setting array index -1 in a large state fails the turn, although the JSON is unchanged", async () => {
  const { cause } = await assertRejects(() => logOf([[fill, ({ list }) => void (list[-1] = 1)]]), Error);
  assertMatch(String(cause), /list\["-1"\] is a named field of an array/);
});

Deno.test("a getter in a collection row logs a warning", async () => {
  const setSmall: Turn = (_, rows) => void rows.set("a", cartWith("inRow"));
  assertEquals(await logOf([[idle, setSmall]]), ["The getter inRow"]);
  const setLarge: Turn = (_, rows) => void rows.set("a", { list: many(1_000), cart: cartWith("inLargeRow") });
  assertEquals(await logOf([[setLarge]]), ["The getter cart.inLargeRow"]);
});

Deno.test("a getter that a registered class does not store, and a sealed object, cause no warning", async () => {
  class Cache extends Map<string, object> {}
  registerClass("Cache", Cache, { encode: () => 0, decode: () => new Cache() });
  const setCache: Turn = (_, rows) => void rows.set("a", new Cache([["a", cartWith("cached")]]));
  assertEquals(await logOf([[setCache]]), []);
  const seal: Turn = ({ limits }) => ++Object.seal(limits).most;
  assertEquals(await logOf([[seal, seal], [seal]], () => ({ limits: { most: 1 } })), [2, 3, 4]);
});

Deno.test("host() refuses an actor method named state, which shadows the stored state", async () => {
  class Room extends (DurableActor as any) {
    state() {}
  }
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const host = () => entities.host(entity<any>("room" as never), () => new (Room as any)({}));
  assertThrows(host, TypeError, "hides the stored state");
});
