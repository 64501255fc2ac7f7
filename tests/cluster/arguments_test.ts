// Every public call that takes options refuses those that it cannot use.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ClusterClient } from "../../cluster/mod.ts";
import { observer, serveObserver } from "../../src/observer/mod.ts";
import { startTelemetry } from "../../src/telemetry/mod.ts";
import * as testing from "../../src/testing/mod.ts";
import { Threads } from "../../cluster/threads/mod.ts";
import {
  ActorSystem,
  ask,
  type ContextOf,
  MethodActor,
  pool,
  SupervisorStrategy,
  tell,
  whenIdle,
  whenStarted,
} from "../../mod.ts";
import { ConnectionPool, LocalNode, MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import {
  Caller,
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  PostgresStore,
  SqliteStore,
  workflow,
  type WorkflowContext,
} from "../../src/durable/mod.ts";
import * as browser from "../../src/web/browser/mod.ts";
import { bunHandlers, gateway, nodeHandlers } from "../../src/web/mod.ts";
import { Cluster } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { test } from "../support/pure.ts";

/** Makes a call with the given options. They have the type `never`, because they are wrong. */
type Call = (options: never) => unknown;

/** Calls by name, each with one of its options. The option is left out if the call takes none. */
type Calls = Record<string, readonly [call: Call, option?: string]>;

/** Checks that each call corrects a misspelling of its option, and refuses values that are not options. */
async function assertRefused(calls: Calls, run = <T>(promise: Promise<T>): Promise<T> => promise): Promise<void> {
  const errorOf = (call: Call, given: unknown): Promise<string> =>
    run(Promise.try(call, given as never).then(() => "accepted", (error) => `${error?.cause ?? error}`));
  const faults: Record<string, string> = {};
  for (const [name, [call, option]] of Object.entries(calls)) {
    const misspelt = `x${option ?? "timeout"}`;
    const error = await errorOf(call, { [misspelt]: 1 });
    const advice = option === undefined ? "it takes none" : `use ${option}`;
    if (!error.startsWith("TypeError") || !error.endsWith(`"${misspelt}": ${advice}`)) faults[name] = error;
    if (option === undefined) continue;
    for (const given of [5, "text", true, new Date(0), [], new AbortController().signal]) {
      const error = await errorOf(call, given);
      if (!/^(Type|Range)Error/.test(error)) faults[`${name} with ${Deno.inspect(given)}`] = error;
    }
  }
  assertEquals(faults, {});
}

class Runner extends MethodActor {
  run({ code }: { code: (ctx: ContextOf<Runner>) => unknown }, ctx: ContextOf<Runner>): Promise<unknown> {
    return Promise.try(code, ctx).then(() => undefined, (error) => error);
  }
}

class Ledger extends DurableMethodActor<{ count: number }> {
  static code: (ctx: DurableContextOf<Ledger>, rows: Collection<string, number>) => unknown = () => {};
  readonly #rows = new Collection<string, number>(this, "rows");

  run(_: object, ctx: DurableContextOf<Ledger>): void {
    Ledger.code(ctx, this.#rows);
  }
}

const newLedger = (): Ledger => new Ledger({ count: 0 });
const Ledgers = entity<Ledger>("ledger");
const Jobs = workflow<unknown, unknown, { type: "note" }>("job" as never);
const NOTE = { type: "note", n: 1 } as const;

/** Calls a function with more arguments than its type has. */
function callWith<T extends object>(owner: T, method: keyof T, ...args: unknown[]): unknown {
  return Reflect.apply(owner[method] as () => unknown, owner, args);
}

test("the calls of local actors refuse options that they cannot use", async () => {
  await using system = new ActorSystem();
  const make = () => new Runner();
  const runner = system.spawn(make);
  const message = { type: "run", code: () => {} } as const;
  const inActor = async (code: (ctx: ContextOf<Runner>) => unknown) => {
    const error = await ask(runner).run({ code });
    if (error !== undefined) throw error;
  };
  await assertRefused({
    ActorSystem: [(o) => new ActorSystem(o), "askTimeout"],
    spawn: [(o) => system.spawn(make, o), "capacity"],
    mailbox: [(o) => system.spawn(make, { mailbox: o }), "highWaterMark"],
    stop: [(o) => system.stop(runner, o), "drain"],
    shutdown: [(o) => system.shutdown(o), "timeout"],
    restart: [(o) => SupervisorStrategy.restart(1, 1, o), "backoff"],
    whenIdle: [(o) => whenIdle(system, o), "timeout"],
    whenStarted: [(o) => whenStarted(runner, o), "signal"],
    send: [(o) => runner.send(message, o), "timeout"],
    doSend: [(o) => runner.doSend(message, o), "signal"],
    ask: [(o) => ask(runner, o)],
    tell: [(o) => tell(runner, o)],
    "a method of ask": [(o) => ask(runner).run({ code: () => {} }, o), "timeout"],
    "a method of tell": [(o) => tell(runner).run({ code: () => {} }, o), "timeout"],
    pool: [(o) => pool([runner], o), "routing"],
    "send to a pool": [(o) => pool([runner]).send(message, o), "timeout"],
    spawnChild: [(o) => inActor((ctx) => ctx.spawnChild(make, o)), "strategy"],
    sleep: [(o) => inActor((ctx) => callWith(ctx, "sleep", 0, o))],
    stopChild: [(o) => inActor((ctx) => callWith(ctx, "stopChild", runner, o))],
    runLater: [(o) => inActor((ctx) => callWith(ctx, "runLater", 0, message, o))],
    runInterval: [(o) => inActor((ctx) => callWith(ctx, "runInterval", 1, message, o))],
  });
  const handler = { item: () => {}, finish: () => {} };
  await assertRejects(() => inActor((ctx) => ctx.addStream(new ReadableStream(), handler)), TypeError, "use finished");
  assertThrows(() => pool([runner], { routing: { key: () => "", keys: 1 } as never }), TypeError, "use key");
  await assertRejects(() => system.stop(runner, { drain: "false" as never }), TypeError, "true or false");
});

test("options may be undefined, null, shared through a prototype, or the index that map() passes", async () => {
  await using system = new ActorSystem({ askTimeout: undefined as never });
  class Settings {
    get timeout(): number {
      return 1_000;
    }
  }
  const [runner] = [system.spawn(() => new Runner(), null as never)].map(ask);
  for (
    const options of [{ timeout: undefined }, new Settings(), Object.create(null), Object.create({ timeout: 9_000 })]
  ) {
    assertEquals(await runner!.run({ code: () => {} }, options), undefined);
  }
  assertEquals(["a", "b"].map(workflow as (name: string) => { name: string }).map(({ name }) => name), ["a", "b"]);
});

test("the calls of servers, clients and nodes refuse options that they cannot use", async () => {
  await using cluster = new Cluster();
  const endpoint = { clock: cluster.clock, transport: cluster.hosts.of("s") };
  const desk = cluster.desk();
  const [node] = await cluster.start("a");
  node!.register("desk", desk, DeskProtocol);
  const server = await cluster.run(RemoteServer.bind("s:1", endpoint));
  const client = await cluster.run(RemoteClient.connect("s:1", endpoint));
  const remote = client.remoteAddr("desk", DeskProtocol);
  const clusterClient = new ClusterClient(node!);
  await assertRefused({
    bind: [(o) => RemoteServer.bind("s:2", o), "maxAsks"],
    "tls of bind": [(o) => RemoteServer.bind("s:2", { ...endpoint, tls: o }), "requestCert"],
    shutdown: [(o) => server.shutdown(o), "timeout"],
    connect: [(o) => RemoteClient.connect("s:1", o), "askTimeout"],
    close: [(o) => client.close(o), "timeout"],
    send: [(o) => remote.send(NOTE, o), "timeout"],
    doSend: [(o) => remote.doSend(NOTE, o), "timeout"],
    sendEnvelope: [(o) => remote.sendEnvelope(NOTE, o), "timeout"],
    "register of a server": [(o) => callWith(server, "register", "desk", desk, DeskProtocol, o)],
    "remoteAddr of a client": [(o) => callWith(client, "remoteAddr", "desk", DeskProtocol, o)],
    remoteAddrs: [(o) => callWith(clusterClient, "remoteAddrs", "desk", DeskProtocol, o)],
    ConnectionPool: [(o) => new ConnectionPool(o), "maxConnections"],
    "close of a pool": [(o) => new ConnectionPool().close(o), "timeout"],
    handler: [(o) => new LocalNode("a").handler(desk, o), "name"],
    protocol: [(o) => protocol({ note: o } as never), "replyName"],
    MemoryNetwork: [(o) => new MemoryNetwork(o), "faults"],
    faults: [(o) => new MemoryNetwork({ faults: o }), "delayMs"],
    tuning: [(o) => cluster.node("b", { tuning: o }), "probeIntervalMs"],
    startPeriodicGossip: [(o) => node!.startPeriodicGossip(o), "interval"],
    startCompatServer: [(o) => node!.startCompatServer(2, o), "seeds"],
    join: [(o) => node!.join([], o), "firstAfter"],
    register: [(o) => node!.register("b", desk, DeskProtocol, o), "group"],
    registerActor: [(o) => node!.registerActor("b", "desk", o), "group"],
    waitForActor: [(o) => node!.waitForActor("desk", o), "count"],
    leave: [(o) => node!.leave(o), "timeout"],
    remoteAddr: [(o) => clusterClient.remoteAddr("desk", DeskProtocol, o), "key"],
    "send by name": [(o) => cluster.at(node!, "desk").send(NOTE, o), "timeout"],
    "doSend by name": [(o) => cluster.at(node!, "nobody").doSend(NOTE, o), "timeout"],
    pool: [(o) => clusterClient.pool("desk", DeskProtocol, o), "routing"],
    Threads: [(o) => Threads.start({ url: "file:///none.ts" } as never, o), "count"],
  }, (promise) => cluster.run(promise));
  await assertRejects(() => RemoteServer.bind("s:2", endpoint, { key: "" } as never), TypeError, "options, router");
  const unknownCompat = { ...endpoint, compat: "rust" as never };
  await assertRejects(() => RemoteClient.connect("s:2", unknownCompat), TypeError, "cinema-rs-0.1");
  await cluster.run(Promise.all([client.close(), server.shutdown()]));
});

test("the calls of durable actors, workflows and stores refuse options that they cannot use", async () => {
  await using system = new ActorSystem();
  const store = new MemoryStore();
  await using entities = await Entities.open(system, { store });
  entities.host(Ledgers, newLedger);
  entities.host(Jobs, (_, { receive }) => receive("note"), { queue: { limit: 1 } });
  const Others = workflow("other", () => Promise.resolve());
  const ledger = entities.at(Ledgers, "a");
  const job = entities.at(Jobs, "a");
  const schedule = entities.schedule(Jobs, "daily");
  const inspector = entities.inspect(Ledgers, "a");
  const inTurn = (code: typeof Ledger.code) => {
    Ledger.code = code;
    return ask(ledger).run({});
  };
  await assertRefused({
    "open with a path": [(o) => Entities.open("none.db", o), "listen"],
    "open with a system": [(o) => Entities.open(system, o), "store"],
    close: [(o) => entities.close(o), "timeout"],
    entity: [(o) => Reflect.apply(entity, undefined, ["a", o])],
    workflow: [(o) => Reflect.apply(workflow, undefined, ["a", () => {}, o])],
    "host of an actor": [(o) => entities.host(entity<Ledger>("b"), newLedger, o), "migrations"],
    migrations: [(o) => entities.host(entity<Ledger>("b"), newLedger, { migrations: [o] }), "events"],
    "host of a workflow": [(o) => entities.host(Others, o), "queue"],
    queue: [(o) => entities.host(Others, { queue: o }), "concurrency"],
    steps: [(o) => entities.host(Others, { steps: o }), "tries"],
    hostInMemory: [(o) => callWith(entities, "hostInMemory", entity<Ledger>("b"), () => new Runner(), o), "handover"],
    at: [(o) => entities.at(Ledgers, "a", o), "idempotencyKey"],
    send: [(o) => ask(ledger).run({}, o), "timeout"],
    doSend: [(o) => tell(ledger).run({}, o), "timeout"],
    subscribe: [(o) => entities.subscribe(Ledgers, "a", o), "signal"],
    keys: [(o) => entities.keys(Ledgers, o).next(), "prefix"],
    locate: [(o) => entities.locate(Ledgers, "a", o), "timeout"],
    running: [(o) => entities.running(Ledgers, o).next(), "prefix"],
    schedules: [(o) => entities.schedules(Jobs, o).next(), "prefix"],
    "read a queue": [(o) => entities.queue(Jobs, o), "group"],
    pauseQueue: [(o) => entities.pauseQueue(Jobs, o), "until"],
    resumeQueue: [(o) => entities.resumeQueue(Jobs, o), "group"],
    limits: [(o) => entities.limitQueue(Jobs, o), "concurrency"],
    limitQueue: [(o) => entities.limitQueue(Jobs, { limit: 2 }, o), "group"],
    list: [(o) => entities.list(Jobs, o).next(), "status"],
    count: [(o) => entities.count(Jobs, o), "status"],
    "ctx.runLater": [(o) => inTurn((ctx) => ctx.runLater(1, { type: "run" }, o)), "name"],
    "ctx.tell": [(o) => inTurn((ctx) => ctx.tell(Ledgers, "b", { type: "run" }, o)), "tries"],
    "ctx.start": [(o) => inTurn((ctx) => callWith(ctx, "start", Jobs, "b", 1, o))],
    range: [(o) => inTurn((_, rows) => rows.range(o)), "prefix"],
    start: [(o) => job.start(1, o), "timeout"],
    "send to a workflow": [(o) => job.send(NOTE, o), "early"],
    "ask a workflow": [(o) => callWith(job, "ask", NOTE, o), "early"],
    result: [(o) => job.result(o), "timeout"],
    status: [(o) => job.status(o), "timeout"],
    cancel: [(o) => job.cancel("late", o), "early"],
    "cancel without a reason": [(o) => job.cancel(o)],
    retry: [(o) => job.retry(o), "version"],
    skip: [(o) => job.skip("a", 1, o), "isUndo"],
    history: [(o) => job.history(o), "limit"],
    fork: [(o) => job.fork("b", o), "from"],
    output: [(o) => job.output(o), "after"],
    terminate: [(o) => callWith(job, "terminate", "late", o)],
    pause: [(o) => callWith(job, "pause", o)],
    held: [(o) => callWith(entities, "held", Jobs, o)],
    project: [(o) => callWith(entities, "project", "a", Ledgers, Object, () => {}, o)],
    schedule: [(o) => callWith(entities, "schedule", Jobs, "daily", o)],
    "a schedule": [(o) => schedule.set(o), "timeZone"],
    set: [(o) => schedule.set({ every: 1_000, input: 1 }, o), "timeout"],
    trigger: [(o) => schedule.trigger(o), "idempotencyKey"],
    backfill: [(o) => schedule.backfill(0, 1, o), "timeout"],
    "pause a schedule": [(o) => schedule.pause(o), "timeout"],
    state: [(o) => inspector.state(o), "path"],
    events: [(o) => inspector.events(o), "after"],
    rows: [(o) => inspector.rows("rows", o), "after"],
    pending: [(o) => inspector.pending(o), "limit"],
    MemoryStore: [(o) => new MemoryStore(o), "shards"],
    SqliteStore: [(o) => SqliteStore.open("none.db", o), "durability"],
    PostgresStore: [(o) => PostgresStore.open({} as never, o), "schema"],
    script: [(o) => PostgresStore.script(o), "from"],
    Caller: [(o) => Caller.open({} as never, o), "create"],
    checkHistories: [(o) => testing.checkHistories(store, Others, o), "allowEmpty"],
  });
  // Ignoring these would pause or resume all tenants, and handle a repeated tell twice.
  for (const method of ["pauseQueue", "resumeQueue"] as const) {
    for (const group of ["acme", { group: "acme" }]) {
      await assertRejects(() => callWith(entities, method, Jobs, {}, group) as Promise<void>, TypeError, method);
    }
  }
  const tellOnce = () => callWith(ledger, "trySend", { type: "run" }, { idempotencyKey: "once" });
  assertThrows(tellOnce, TypeError, "use entities.at(kind, key, { idempotencyKey })");
  const rate = { count: 1, per: 1, countRetry: true };
  assertThrows(() => entities.host(Others, { queue: { rate } }), TypeError, '"countRetry"');
  const hostRooms = () => callWith(entities, "hostInMemory", entity<Ledger>("b"), () => new Runner(), { capacity: -1 });
  assertThrows(hostRooms, RangeError, "capacity");
  await assertRejects(() => Entities.open(system, store as never), TypeError, "any of store");
  await assertRejects(() => Entities.open({ store } as never), TypeError, "open(system, { store })");
});

test("host() refuses a durable actor with a method that Cinema would never call", async () => {
  class Watcher extends Ledger {
    terminated(): void {}
  }
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  assertThrows(() => entities.host(Ledgers, () => new Watcher({ count: 0 }) as Ledger), TypeError, "terminated()");
});

test("the calls in a workflow refuse options that they cannot use", async () => {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const { promise, resolve } = Promise.withResolvers<WorkflowContext<unknown, { type: "note" }>>();
  entities.host(Jobs, (_, ctx) => {
    resolve(ctx);
    return ctx.receive("note");
  });
  await entities.at(Jobs, "a").start(1);
  const ctx = await promise;
  await assertRefused({
    step: [(o) => ctx.step("a", () => {}, o), "tries"],
    transaction: [(o) => ctx.transaction("a", {} as never, () => {}, o), "undo"],
    receive: [(o) => ctx.receive("note", o), "match"],
    map: [(o) => ctx.map([], () => Promise.resolve(), o), "concurrency"],
    call: [(o) => ctx.call(Jobs, "b", 1, o), "undo"],
    start: [(o) => callWith(ctx, "start", Jobs, "b", 1, o)],
    tell: [(o) => callWith(ctx, "tell", Jobs, "b", NOTE, o)],
    sleep: [(o) => callWith(ctx, "sleep", 1, o)],
    sleepUntil: [(o) => callWith(ctx, "sleepUntil", 1, o)],
    race: [(o) => callWith(ctx, "race", [() => {}], o)],
  });
});

test("the calls of gateways, their clients and the tools refuse options that they cannot use", async () => {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const base = { origins: [], authenticate: () => null, kinds: () => ({}) };
  await using api = gateway(entities, base);
  const silent = () => ({ send: () => {}, close: () => {} });
  const client = browser.connect("ws://127.0.0.1:1", undefined, { transport: silent as never });
  const ref = (client as unknown as { at(kind: string, key: string): Record<string, unknown> }).at("room", "a");
  const probe = new testing.TestProbe(system);
  const simulation = new testing.Simulation();
  const simulator = new testing.ClusterSimulator({ nodes: 1, seed: 1 });
  await assertRefused({
    gateway: [(o) => gateway(entities, o), "origins"],
    limits: [(o) => gateway(entities, { ...base, limits: o }), Object.keys(api.limits)[0]!],
    expose: [(o) => gateway(entities, { ...base, kinds: ({ expose }) => ({ a: expose(Ledgers, o) }) }), "allow"],
    close: [(o) => api.close(o), "timeout"],
    bunHandlers: [(o) => Reflect.apply(bunHandlers, undefined, [api, o])],
    scenario: [(o) => testing.killEverywhere(o), "after"],
    nodeHandlers: [(o) => nodeHandlers(api, {} as never, o), "path"],
    connect: [(o) => browser.connect("ws://127.0.0.1:1", "token", o), "onStatus"],
    ask: [(o) => browser.ask(ref as never, o)],
    send: [(o) => callWith(ref, "send", NOTE, o), "ordered"],
    follow: [(o) => callWith(ref, "follow", o), "last"],
    output: [(o) => callWith(ref, "output", o), "after"],
    subscribe: [(o) => callWith(ref, "subscribe", o)],
    live: [(o) => callWith(ref, "live", NOTE, o)],
    observer: [(o) => observer(system, o), "hide"],
    serveObserver: [(o) => serveObserver(system, o), "port"],
    startTelemetry: [(o) => startTelemetry(o), "spans"],
    when: [(o) => testing.given(newLedger()).when({ type: "run" }, o), "now"],
    killEverywhere: [(o) => testing.killEverywhere({ run: () => Promise.resolve() }, o), "kills"],
    runUntilIdle: [(o) => new testing.ManualClock().runUntilIdle(o), "maxMs"],
    TestProbe: [(o) => new testing.TestProbe(system, o), "reply"],
    receive: [(o) => probe.receive(o), "timeout"],
    Simulation: [(o) => new testing.Simulation(o), "seed"],
    crash: [(o) => simulation.crash("a", o), "isFast"],
    partition: [(o) => simulation.partition([], [], o), "isOneWay"],
    ClusterSimulator: [(o) => new testing.ClusterSimulator(o), "nodes"],
    network: [(o) => new testing.ClusterSimulator({ nodes: 1, seed: 1, network: o }), "loss"],
    setNetwork: [(o) => simulator.setNetwork(o), "loss"],
    "crash of a simulator": [(o) => simulator.crash("a", o), "isFast"],
    "start of a simulator": [(o) => simulator.start("a", o), "seeds"],
    clog: [(o) => simulator.clog([], [], o), "isOneWay"],
    register: [(o) => simulator.register("a", "b", o), "group"],
  });
  client.close();
  assertThrows(() => browser.connect("ws://127.0.0.1:1", {} as never), TypeError, "the options come after it");
});
