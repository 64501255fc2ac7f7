import { assertEquals } from "@std/assert";
import { ACTORS_MAX, CHILDREN_MAX, DEPTH_MAX } from "../../../src/observer/limits.ts";
import type { ActorState } from "../../../src/observer/state.ts";
import { type Tree, treeOf } from "../../../src/observer/tree.ts";
import { Actor, ActorSystem, type Addr, type Context, type Message, SupervisorStrategy } from "../../../mod.ts";
import { Inspection } from "../../../src/actor/inspection.ts";
import { treeRows } from "../../../src/observer/page/script/tree_model.js";
import { observe, stateOf } from "../../support/observer.ts";
import { act, boom, type Do, hang, parentOf, Stage } from "../../support/scripted.ts";

/** Spawns children by the number of each level, and those of the next level below each. */
class Node extends Actor<Do> {
  readonly #below: readonly number[];

  constructor(below: readonly number[]) {
    super();
    this.#below = below;
  }

  override started(ctx: Context<Do>): void {
    const [count = 0, ...below] = this.#below;
    for (let n = 0; n < count; n++) ctx.spawnChild(() => new Node(below), { name: `${n}` });
  }

  do(): void {}
}

function look(stage: Stage): Tree {
  return treeOf(new Inspection(stage.system), { rateOf: () => 0, lastFailureOf: () => undefined });
}

const countOf = (actors: readonly ActorState[]): number =>
  actors.reduce((sum, { children }) => sum + 1 + countOf(children), 0);

Deno.test("treeOf shows each actor with all that is known of it", async () => {
  await using stage = new Stage();
  const failure = { at: 1, id: "/p", error: "boom" };
  const addrs = new Map<string, Addr<Do>>();
  await stage.spawn("p", parentOf([], addrs, { a: { capacity: 1 }, b: { capacity: 1, stopTimeout: 0 } }));
  const b = addrs.get("b")!;
  for (let n = 0; n < 3; n++) b.doSend(act(hang));
  await stage.clock.advance(250);
  const { actors, omitted, queued } = treeOf(new Inspection(stage.system), {
    rateOf: ({ addr }) => addr === b ? 1.5 : 0,
    lastFailureOf: (id) => id === "/p" ? failure : undefined,
  });
  assertEquals([omitted, queued, actors.length], [0, 1, 1]);
  const [{ children, ...parent }] = actors as [ActorState];
  const idle = {
    className: "Scripted",
    status: "idle",
    queued: 0,
    used: 0,
    capacity: 256,
    waiting: 0,
    handled: 0,
    handledPerSecond: 0,
    restarts: 0,
    busyMs: null,
    lastFailure: null,
    omitted: 0,
  };
  assertEquals(parent, { ...idle, id: "/p", label: "p", lastFailure: failure } as unknown as typeof parent);
  const child = { ...idle, id: "/p/b", label: "b", status: "busy", queued: 1, used: 1, capacity: 1, waiting: 1 };
  assertEquals(children, [
    { ...idle, id: "/p/a", label: "a", capacity: 1, children: [] },
    { ...child, handled: 1, handledPerSecond: 1.5, busyMs: 250, children: [] },
  ] as unknown as ActorState[]);
});

Deno.test("treeOf() shows a null capacity for an unbounded mailbox", async () => {
  await using stage = new Stage();
  await stage.spawn("a", {}, { capacity: Infinity });
  assertEquals(look(stage).actors[0]!.capacity, null);
});

Deno.test("treeOf() caps children per parent and top-level actors, and counts the rest", async () => {
  await using stage = new Stage();
  stage.system.spawn(() => new Node([CHILDREN_MAX + 7]), { name: "many" });
  for (let n = 1; n < CHILDREN_MAX + 3; n++) stage.system.spawn(() => new Node([]), { name: `top-${n}` });
  await stage.clock.settle();
  const { actors, omitted } = look(stage);
  assertEquals([actors.length, omitted], [CHILDREN_MAX, 3]);
  assertEquals([actors[0]!.children.length, actors[0]!.omitted], [CHILDREN_MAX, 7]);
  assertEquals([actors[1]!.id, actors[0]!.children.at(-1)!.id], ["/top-1", `/many/${CHILDREN_MAX - 1}`]);
});

Deno.test("treeOf() caps the total breadth-first, and counts omitted actors at their parent", async () => {
  await using stage = new Stage();
  for (let n = 0; n < 50; n++) stage.system.spawn(() => new Node([10, 10]), { name: `${n}` });
  await stage.clock.settle();
  const { actors, omitted } = look(stage);
  assertEquals([countOf(actors), omitted], [ACTORS_MAX, 0]);
  const middle = actors.flatMap(({ children }) => children);
  assertEquals([middle.length, new Set(actors.map((actor) => actor.omitted)).size], [500, 1]);
  assertEquals(middle.reduce((sum, { children, omitted }) => sum + children.length + omitted, 0), 5_000);
  assertEquals(countOf(middle) - 500, ACTORS_MAX - 550);
});

Deno.test("treeOf() stops at DEPTH_MAX and counts the omitted children", async () => {
  await using stage = new Stage();
  stage.system.spawn(() => new Node(Array.from({ length: DEPTH_MAX + 3 }, () => 1)));
  await stage.clock.settle();
  let [actor] = look(stage).actors as [ActorState];
  let depth = 1;
  for (; actor.children.length > 0; depth++) actor = actor.children[0]!;
  assertEquals([depth, actor.omitted], [DEPTH_MAX, 1]);
});

Deno.test("treeOf() handles a non-string class name and truncates long names", async () => {
  await using stage = new Stage();
  class Odd extends Node {
    static override readonly name = { toJSON: boom } as never;
  }
  const strategy = SupervisorStrategy.stop;
  stage.system.spawn(() => new Odd([]), { name: "n".repeat(100_000), strategy });
  await stage.clock.settle();
  const tree = look(stage);
  assertEquals(tree.actors[0]!.className, "Actor");
  assertEquals(JSON.stringify(tree).length < 2_000, true);
});

interface Visit extends Message {
  type: "visit";
}
class Page extends Actor<Visit> {
  visit(): void {
    throw new Error("404");
  }
}
interface Grow extends Message<void> {
  type: "grow";
}
class Parent extends Actor<Grow> {
  grow(_: Grow, ctx: Context<Grow>): void {
    for (let i = 0; i < 210; i++) ctx.spawnChild(() => new Page(), { strategy: SupervisorStrategy.resume });
  }
}

Deno.test("the observer shows a failure at the actor that failed, also where long names end alike", async () => {
  const failed = Promise.withResolvers<void>();
  await using system = new ActorSystem({ onUnobservedFailure: () => failed.resolve() });
  using page = observe(system);
  const query = `?session=${"x".repeat(500)}`;
  const strategy = SupervisorStrategy.resume;
  const broken = system.spawn(() => new Page(), { name: `shop.example${query}`, strategy });
  system.spawn(() => new Page(), { name: `bank.example${query}`, strategy });
  await broken.doSend({ type: "visit" });
  await failed.promise;
  const { actors } = await stateOf(page);
  assertEquals(actors.map(({ lastFailure }) => lastFailure?.error), ["Error: 404", undefined]);
});

Deno.test("each row of the observer's tree has a key of its own, whatever the names of actors hold", async () => {
  await using system = new ActorSystem();
  using page = observe(system);
  for (const name of ["a\nmore", "more ", "a\n1", "more a"]) system.spawn(() => new Page(), { name });
  await system.spawn(() => new Parent(), { name: "a" }).send({ type: "grow" });
  const state = await stateOf(page);
  const choice = {
    filter: "",
    troubledOnly: false,
    order: "spawned" as const,
    opened: new Map([["/a", true]]),
    ranks: new Map(),
    peaks: new Map(),
  };
  const keys = treeRows(state, choice).rows.map(({ key }: { key: string }) => key);
  assertEquals([keys.length, new Set(keys).size], [5 + 200 + 1, 5 + 200 + 1]);
});
