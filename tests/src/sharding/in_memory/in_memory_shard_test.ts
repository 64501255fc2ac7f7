import { assert, assertEquals } from "@std/assert";
import { Actor, type Context, type Message } from "../../../../mod.ts";
import { type Entities, type Entity, entity } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../nodes.ts";

/** Says where it runs. */
interface Where extends Message<string> {
  readonly type: "where";
}
const Rooms: Entity<Where> = entity<Where>("room");
class Room extends Actor<Where> {
  readonly #id: string;
  readonly #log: string[];
  constructor(id: string, log: string[] = []) {
    super();
    this.#id = id;
    this.#log = log;
  }
  override started(_: Context<Where>): void {
    this.#log.push(`+${this.#id}`);
  }
  override stopped(): void {
    this.#log.push(`-${this.#id}`);
  }
  where(): string {
    return this.#id;
  }
}

Deno.test("without a store ordinary actors are reached by key from all nodes, each on one of them", async () => {
  await using nodes = new Nodes(null);
  const open = (entities: Entities, id: string) => entities.hostInMemory(Rooms, () => new Room(id));
  const all = [await nodes.start("a", open), await nodes.start("b", open), await nodes.start("c", open)];
  await nodes.clock.advance(100);
  const places = new Set<string>();
  for (const key of ["1", "2", "3", "4", "5", "6", "7", "8"]) {
    const where = await nodes.run(Promise.all(all.map((one) => one.at(Rooms, key).send({ type: "where" }))));
    assertEquals(new Set(where).size, 1, key);
    places.add(where[0]!);
  }
  assertEquals(places.size, 3);
  nodes.network.kill("c");
  for (const key of ["1", "2", "3", "4", "5", "6", "7", "8"]) {
    assert(await nodes.run(all[0]!.at(Rooms, key).send({ type: "where" })) !== "c");
  }
});

Deno.test("an actor listed in `always` runs on one node, and moves as soon as that node dies", async () => {
  for (const store of [null, new AuditedStore()]) {
    await using nodes = new Nodes(store);
    const log: string[] = [];
    const open = (entities: Entities, id: string) =>
      entities.hostInMemory(Rooms, () => new Room(id, log), { always: ["poller"] });
    for (const id of ["a", "b", "c"]) await nodes.start(id, open);
    await nodes.clock.advance(20_000);
    const running = () => log.filter((one) => one[0] === "+" && !log.includes(`-${one[1]}`)).map((one) => one[1]!);
    assertEquals(running().length, 1, `${log}`);
    const [first] = running();
    log.push(`-${first}`);
    nodes.network.kill(first!);
    if (store !== null) nodes.stop(first!);
    await nodes.clock.advance(1_100);
    assertEquals(running().length, 1, `${log}`);
  }
});

Deno.test("an actor listed in `always` starts on another node if its own is cut off from everything", async () => {
  await using nodes = new Nodes();
  const log: string[] = [];
  const open = (entities: Entities, id: string) =>
    entities.hostInMemory(Rooms, () => new Room(id, log), { always: ["poller"] });
  for (const id of ["a", "b"]) await nodes.start(id, open);
  await nodes.clock.advance(20_000);
  const first = log.at(-1)!.slice(1);
  const other = first === "a" ? "b" : "a";
  const logged = log.length;
  nodes.network.cut("a", "b", true);
  nodes.link(first).isCut = true;
  await nodes.clock.advance(20_000);
  assertEquals(log.slice(logged), [`+${other}`]);
});

Deno.test("with a store, a sender keeps calling a key's known owner when another host joins", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 32 }));
  const open = (entities: Entities, id: string) => entities.hostInMemory(Rooms, () => new Room(id));
  const sender = await nodes.start("sender", () => {});
  const owners = async (): Promise<Set<string>> => {
    await nodes.clock.advance(1_000);
    const asks = Array.from(
      { length: 100 },
      (_, n) => sender.at(Rooms, `${n}`).send({ type: "where" }, { timeout: 500 }),
    );
    return new Set(await nodes.run(Promise.all(asks)));
  };
  await nodes.start("a", open);
  assertEquals(await owners(), new Set(["a"]));
  // Some keys are now assigned to "b", but stay until the cluster has been stable for a while.
  await nodes.start("b", open);
  assertEquals(await owners(), new Set(["a"]));
  // From now on, "b" would be too slow to look the owner up.
  nodes.link("b").slowMs = 400;
  await nodes.start("c", open);
  assertEquals(await owners(), new Set(["a"]));
});
