// Crosses what an actor registers in `started`, and where, with the ways in which that actor ends and comes back.

import "../../support/dirty_buffers.ts";
import { assertEquals } from "@std/assert";
import {
  type ActorRef,
  ActorSystem,
  type Addr,
  ask,
  type Context,
  type MessagesOf,
  MethodActor,
  pool,
  type SpawnOptions,
  SupervisorStrategy,
} from "../../../mod.ts";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { json, type Protocol, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { act, boom, type Do, type Script, Scripted } from "../../support/scripted.ts";

class Worker extends MethodActor {
  work(): void {}
}
type Work = MessagesOf<Worker>;
const Working = protocol(Worker, ["work"]);
const Workers = entity<Worker>("worker");

/** The actor that registers. It also works, so that it can register itself. */
class Registrant extends Scripted {
  work(): void {}
}

/** Passes its messages on to an address, which has no end that a server could notice. */
class Relay extends MethodActor {
  readonly #target: ActorRef<Work>;
  constructor(target: ActorRef<Work>) {
    super();
    this.#target = target;
  }
  work(): Promise<void> {
    return ask(this.#target).work();
  }
}

/** Starts two hosts, each with a node and a server. The far one offers the actor "far", and has a client. */
async function openWorld() {
  const sim = new Simulation({ seed: 1 });
  const failures: string[] = [];
  const start = (host: string) =>
    sim.start(host, async ({ clock, random, transport }) => {
      const options = { clock, random, transport };
      const system = new ActorSystem({ clock, onUnobservedFailure: ({ error }) => void failures.push(`${error}`) });
      const node = new ClusterNode(host, `${host}:7000`, options);
      await node.join(["near:7000"]);
      return { options, system, node, server: await RemoteServer.bind(`${host}:7001`, options) };
    });
  const near = await start("near");
  const far = await start("far");
  const worker = far.system.spawn(() => new Worker());
  far.node.register("far", worker, Working);
  far.server.register("far", worker, Working);
  const client = await sim.run(RemoteClient.connect("near:7001", far.options));
  return { ...near, sim, far, client, failures };
}
type World = Awaited<ReturnType<typeof openWorld>>;

/** What `started` registers. */
interface Target {
  readonly create: (ctx: Context<Do>) => ActorRef<Work> | Promise<ActorRef<Work>>;
  readonly protocol?: () => Protocol<Work>;
  readonly close?: () => unknown;
}

const itself = (ctx: Context<Do>) => ctx.address as unknown as ActorRef<Work>;
const poolOfChildren = (ctx: Context<Do>) => pool([1, 2].map(() => ctx.spawnChild(() => new Worker())));
const newProtocol = () => protocol(Worker, ["work"]);

function ownClient({ options }: World): Target {
  let client: RemoteClient;
  return {
    async create() {
      client = await RemoteClient.connect("far:7001", options);
      return client.remoteAddr("far", Working);
    },
    close: () => client.close(),
  };
}

const TARGETS = {
  "itself": () => ({ create: itself }),
  "itself with a new list of methods": () => ({ create: itself, protocol: newProtocol }),
  "itself with a new check": () => ({
    create: itself,
    protocol: () => protocol<Work>({ work: { name: "work", request: json((value) => value as object) } } as never),
  }),
  "a child": () => ({ create: (ctx) => ctx.spawnChild(() => new Worker()) }),
  "a living actor with a new list of methods": ({ system }) => {
    const worker = system.spawn(() => new Worker());
    return { create: () => worker, protocol: newProtocol };
  },
  "a pool of children": () => ({ create: poolOfChildren }),
  "a pool of pools of children": () => ({ create: (ctx) => pool([poolOfChildren(ctx), poolOfChildren(ctx)]) }),
  "a pool of living actors": ({ system }) => {
    const workers = [1, 2].map(() => system.spawn(() => new Worker()));
    return { create: () => pool(workers) };
  },
  "an address of the cluster": ({ node }) => ({ create: () => new ClusterClient(node).remoteAddr("far", Working) }),
  "an actor by key": async ({ sim, system }) => {
    const entities = await sim.run(Entities.open(system, { store: new MemoryStore() }));
    entities.hostInMemory(Workers, () => new Worker());
    return { create: () => entities.at(Workers, "one") };
  },
  "an address of its own client": ownClient,
  "a child that relays to its own client": (world) => {
    const { create, close } = ownClient(world);
    const spawnRelay = (ctx: Context<Do>, target: ActorRef<Work>) => ctx.spawnChild(() => new Relay(target));
    return { create: async (ctx) => spawnRelay(ctx, await create(ctx)), close: close! };
  },
} satisfies Record<string, (world: World) => Target | Promise<Target>>;
type TargetName = keyof typeof TARGETS;

const strategy = SupervisorStrategy.restart(4, 600_000);
type Spawn = (options?: SpawnOptions<Do>, parent?: Context<Do>) => Addr<Do>;

/** Ends the registrant twice, and returns the actor whose stop is the final one. */
type Ending = (world: World, spawn: Spawn) => Promise<Addr<Do>>;

async function crashTwice({ sim }: World, top: Addr<Do>, victim = () => top): Promise<Addr<Do>> {
  for (const _ of [1, 2]) {
    await sim.advance(1_000);
    victim().doSend(act(boom));
  }
  return top;
}

function restartParent(options: SpawnOptions<Do>): Ending {
  return (world, spawn) => {
    const parent = world.system.spawn(() => new Scripted({ started: (ctx) => spawn(options, ctx) }), { strategy });
    return crashTwice(world, parent);
  };
}

const ENDINGS = {
  "a restart": (world, spawn) => crashTwice(world, spawn({ strategy })),
  "a back-off": (world, spawn) =>
    crashTwice(world, spawn({ strategy: SupervisorStrategy.restart(4, 600_000, { backoff: 100 }) })),
  "a group restart": (world, spawn) => {
    let sibling: Addr<Do>;
    const started = (ctx: Context<Do>) => {
      sibling = ctx.spawnChild(() => new Scripted(), { strategy });
      spawn({}, ctx);
    };
    const parent = world.system.spawn(() => new Scripted({ started }), { children: "one-for-all" });
    return crashTwice(world, parent, () => sibling);
  },
  "a restart of the parent of a named child": restartParent({ name: "registrant" }),
  "a restart of the parent": restartParent({}),
  "a respawn": async ({ sim, system }, spawn) => {
    for (const _ of [1, 2]) {
      const addr = spawn();
      await sim.advance(1_000);
      await sim.run(system.stop(addr));
    }
    return spawn();
  },
} satisfies Record<string, Ending>;
type EndingName = keyof typeof ENDINGS;

type Place = "node" | "group" | "server";

/** Counts the holders of the name, and the answers to six asks, as the far host sees them. */
async function observe({ sim, far, client }: World, place: Place, working: Protocol<Work>) {
  await sim.advance(3_000);
  const ref = place === "server" ? client.remoteAddr("it", working) : new ClusterClient(far.node).pool("it", working);
  const outcomes = await sim.run(Promise.allSettled(Array.from({ length: 6 }, () => ask(ref).work())));
  const answers = outcomes.filter(({ status }) => status === "fulfilled").length;
  const isRouted = outcomes.some((outcome) => outcome.status === "fulfilled" || outcome.reason.name !== "NoRouteError");
  const holders = place === "server" ? Number(isRouted) : far.node.actors.filter(({ name }) => name === "it").length;
  return { holders, answers };
}

/** Plays one cell of the table. With `unregisters`, the registrant's `stopped` hook removes what it has registered. */
async function play(place: Place, name: TargetName, ending: Ending, unregisters: boolean) {
  const world = await openWorld();
  const { sim, system, node, server } = world;
  const { create, close, protocol = () => Working }: Target = await TARGETS[name](world);
  let registered: ActorRef<Work>;
  const script: Script = {
    async started(ctx) {
      registered = await create(ctx);
      if (place === "server") server.register("it", registered, protocol());
      else node.register("it", registered, protocol(), { group: place === "group" });
    },
    stopped() {
      if (unregisters) node.unregisterActor("it", registered);
      return close?.();
    },
  };
  const factory = () => new Registrant(script);
  const top = await ending(
    world,
    (options, parent) => parent?.spawnChild(factory, options) ?? system.spawn(factory, options),
  );
  const afterComeback = await observe(world, place, protocol());
  const failures = world.failures.filter((text) => !text.includes("boom"));
  await sim.run(system.stop(top));
  const { holders: holdersAfterStop } = await observe(world, place, protocol());
  return { ...afterComeback, failures, holdersAfterStop };
}

/** The addresses that a new instance creates anew for the same actors, and whose end no node can notice. */
const ENDLESS: TargetName[] = [
  "a pool of living actors",
  "an address of the cluster",
  "an actor by key",
  "an address of its own client",
];
/** The endings whose successor has another actor id. */
const WITH_NEW_ID: EndingName[] = ["a restart of the parent", "a respawn"];

function outlivesRegistrant(name: TargetName): boolean {
  return ENDLESS.includes(name) || name === "a living actor with a new list of methods";
}

for (const place of ["node", "group", "server"] as const) {
  for (const name of Object.keys(TARGETS) as TargetName[]) {
    test(`a successor's started hook may register ${name} again (${place})`, async () => {
      const expected = {
        holders: 1,
        answers: 6,
        failures: [],
        holdersAfterStop: Number(outlivesRegistrant(name)),
      };
      for (const way of Object.keys(ENDINGS) as EndingName[]) {
        // These cells need the remedy that the tests below run.
        if (place === "group" && ENDLESS.includes(name) && WITH_NEW_ID.includes(way)) continue;
        assertEquals(await play(place, name, ENDINGS[way], false), expected, way);
      }
    });
  }
}

for (const place of ["node", "group"] as const) {
  for (const name of ENDLESS) {
    test(`unregisterActor() in the stopped hook ends the registration of ${name} with its registrant (${place})`, async () => {
      const expected = { holders: 1, answers: 6, failures: [], holdersAfterStop: 0 };
      for (const way of ["a restart", ...WITH_NEW_ID] as const) {
        assertEquals(await play(place, name, ENDINGS[way], true), expected, way);
      }
    });
  }
}
