// The outcome of an ask is true on each path to an actor, however the failure of an inner ask leaves its handler:
// "not-delivered" means that the handler never runs, and no handler runs twice. In virtual time.
//
// The table leaves out the exceptions of `examples/guide/reference/errors.md`: the error of a stream in a reply, and
// synchronous durable handlers.

import { assertEquals } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  LateReply,
  MessageError,
  type MessagesOf,
  MethodActor,
  pool,
  Rejection,
  SupervisorStrategy,
} from "../../mod.ts";
import { protocol } from "../../remote/mod.ts";
import {
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  NotStoredError,
  OwnerLostError,
  workflow,
} from "../../src/durable/mod.ts";
import { SeededRandom } from "../../src/testing/spi.ts";
import { CallError } from "../../src/web/browser/mod.ts";
import type { Gateway } from "../../src/web/mod.ts";
import { openGateway, openPage, ORIGIN } from "../src/web/site.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

/** What the handlers ask. */
class Printer extends MethodActor {
  hang(): Promise<void> {
    return new Promise(() => {});
  }
  crash(): void {
    throw new Error("Out of paper");
  }
}

const SOON = { timeout: 100 };
const ABOUT = { target: "/printer", messageType: "print" };

/** The failures of a handler's own ask. */
const FAILURES = {
  "a timeout before the start": (world) => {
    const printer = world.printer();
    printer.trySend({ type: "hang" });
    return ask(printer).crash({}, SOON);
  },
  "a timeout after the start": (world) => ask(world.printer()).hang({}, SOON),
  "a full mailbox": (world) => {
    const printer = world.printer({ capacity: 1, maxWaiting: 0 });
    printer.trySend({ type: "hang" });
    printer.trySend({ type: "hang" });
    return ask(printer).crash({}, SOON);
  },
  "a closed mailbox": (world) => ask(world.endedPrinter).crash(),
  "no handler": (world) => world.printer().send({ type: "other" } as never),
  "a handler that throws": (world) => ask(world.printer()).crash(),
  "a failed commit": () => Promise.reject(new NotStoredError("Not stored", ABOUT)),
  "a lost owner": () => Promise.reject(new OwnerLostError("Owner lost", ABOUT)),
} satisfies Record<string, (world: World) => Promise<unknown>>;

/**
 * The ways in which such a failure leaves an actor. With `started`, the first instance fails before its handler can
 * run. With `started late`, the ask times out before the actor is ready.
 */
const WAYS = ["awaited", "in a Rejection", "late reject", "late resolve", "piped", "started", "started late"] as const;
const DURABLE_WAYS = ["awaited", "in a Rejection"] as const;

/** One ask, to an actor of its own. */
interface Cell {
  readonly key: string;
  readonly way: typeof WAYS[number];
  readonly failure: keyof typeof FAILURES;
  starts: number;
  runs: number;
  /** The `outcome` of the caller's error, or `"answered"`. */
  outcome?: string | undefined;
}

async function awaitFailure(world: World, { way, failure }: Cell): Promise<void> {
  try {
    await FAILURES[failure](world);
  } catch (cause) {
    throw way === "in a Rejection" ? Object.assign(new Rejection("Cannot pay"), { cause }) : cause;
  }
}

class Till extends MethodActor {
  readonly #world: World;
  readonly #cell: Cell;

  constructor(world: World, key: string) {
    super();
    this.#world = world;
    this.#cell = world.cells.get(key)!;
  }
  override async started(): Promise<void> {
    const cell = this.#cell;
    if (!cell.way.startsWith("started") || cell.starts++ > 0) return;
    await this.hold();
    if (cell.way === "started") await awaitFailure(this.#world, cell);
  }
  hold(): Promise<void> {
    return this.#world.go.promise;
  }
  pay(_: object, ctx: ContextOf<Till>): Promise<void> | LateReply<void> {
    const { way } = this.#cell;
    this.#cell.runs++;
    const failed = awaitFailure(this.#world, this.#cell);
    const reply = new LateReply<void>();
    if (way === "late reject") failed.catch((error) => reply.reject(error));
    else if (way === "late resolve") reply.resolve(failed as never);
    else if (way === "piped") ctx.pipeToSelf(failed, () => ({ type: "hold" }));
    else return failed;
    return reply;
  }
}

class DurableTill extends DurableMethodActor<object> {
  readonly #world: World;

  constructor(world: World) {
    super({});
    this.#world = world;
  }
  async hold(): Promise<void> {
    await this.#world.go.promise;
  }
  async pay(_: object, { key }: { readonly key: string }): Promise<void> {
    const cell = this.#world.cells.get(key)!;
    cell.runs++;
    await awaitFailure(this.#world, cell);
  }
}

const Paying = protocol(Till, ["hold", "pay"]);
const Tills = entity<Till>("till");
const DurableTills = entity<DurableTill>("till");
const Payments = workflow<string, void>("payment");

/** The way from a caller to its actor. */
interface Path {
  readonly actor: "an ordinary actor" | "an actor by key" | "a durable actor";
  readonly place: "in its process" | "on its node" | "on another node";
  readonly through?: "a pool" | "a name" | "a step" | "HTTP" | "a page";
  readonly lacksStore?: true;
  /** Whether the actor's node closes while the ask waits in the mailbox, and another node takes over. */
  readonly closes?: true;
}

const PATHS: readonly Path[] = [
  { actor: "an ordinary actor", place: "in its process" },
  { actor: "an ordinary actor", place: "in its process", through: "a pool" },
  { actor: "an ordinary actor", place: "on another node", through: "a name" },
  { actor: "an actor by key", place: "in its process" },
  { actor: "an actor by key", place: "in its process", through: "a pool" },
  { actor: "an actor by key", place: "in its process", through: "a step" },
  { actor: "an actor by key", place: "in its process", through: "HTTP" },
  { actor: "an actor by key", place: "in its process", through: "a page" },
  { actor: "an actor by key", place: "on its node" },
  { actor: "an actor by key", place: "on its node", closes: true },
  { actor: "an actor by key", place: "on another node" },
  { actor: "an actor by key", place: "on another node", closes: true },
  { actor: "an actor by key", place: "on another node", lacksStore: true },
  { actor: "an actor by key", place: "on another node", lacksStore: true, closes: true },
  { actor: "an actor by key", place: "on another node", through: "a name" },
  { actor: "an actor by key", place: "on another node", through: "a step" },
  { actor: "an actor by key", place: "on another node", through: "HTTP" },
  { actor: "an actor by key", place: "on another node", through: "a page" },
  { actor: "a durable actor", place: "in its process" },
  { actor: "a durable actor", place: "in its process", through: "a page" },
  { actor: "a durable actor", place: "on another node" },
  { actor: "a durable actor", place: "on another node", closes: true },
];

type TillRef = ActorRef<MessagesOf<Till>>;

interface Host {
  readonly process: SimulatedProcess;
  readonly entities: Entities;
  readonly node: ClusterNode | undefined;
}

/** The processes of one path, with an actor for each way and each failure. */
class World implements AsyncDisposable {
  readonly cells: Map<string, Cell> = new Map();
  /** Lets the `hold` handlers and the failing `started` hooks continue. */
  readonly go: PromiseWithResolvers<void> = Promise.withResolvers();
  endedPrinter!: AddrOf<Printer>;
  readonly #path: Path;
  readonly #sim = new Simulation();
  readonly #store = new MemoryStore({ shards: 1 });
  readonly #log = recordLog();
  /** The addresses of the actors in their own process. */
  readonly #tills: Map<string, TillRef> = new Map();
  readonly #systems: ActorSystem[] = [];
  #home!: Host;
  #caller!: Host;
  #api!: Gateway<unknown>;

  constructor(path: Path) {
    this.#path = path;
    for (const way of path.actor === "a durable actor" ? DURABLE_WAYS : WAYS) {
      for (const failure of Object.keys(FAILURES) as Cell["failure"][]) {
        const key = `k${this.cells.size}`;
        this.cells.set(key, { key, way, failure, starts: 0, runs: 0 });
      }
    }
  }

  printer(options: { capacity?: number; maxWaiting?: number } = {}): AddrOf<Printer> {
    return this.#home.entities.system.spawn(() => new Printer(), { ...options, strategy: SupervisorStrategy.resume });
  }

  /** Asks each actor once, and waits for the outcomes and for any repeats. */
  async play(): Promise<void> {
    const { place, closes } = this.#path;
    const sim = this.#sim;
    this.#home = await this.#start("home");
    this.#hostTills(this.#home);
    this.endedPrinter = this.printer();
    await sim.run(this.#home.entities.system.stop(this.endedPrinter));
    this.#caller = place === "on another node" ? await this.#start("caller") : this.#home;
    this.#prepareCaller();
    await sim.advance(3_000);

    for (const cell of this.cells.values()) {
      if (closes) this.#addressOf(cell).trySend({ type: "hold" });
      this.#call(cell);
    }
    await sim.advance(300);
    if (closes) {
      this.#hostTills(await this.#start("next"));
      await sim.advance(1_500);
    }
    const closed = closes && this.#home.entities.close();
    await sim.advance(600);
    this.go.resolve();
    await sim.run(Promise.resolve(closed));
    await sim.until(() => this.cells.values().every(({ outcome }) => outcome !== undefined));
    await sim.advance(3_000);
  }

  #start(name: string): Promise<Host> {
    const { place, lacksStore } = this.#path;
    return this.#sim.start(name, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      this.#systems.push(system);
      const node = place === "in its process" ? undefined : new ClusterNode(name, process.addr, process);
      await node?.join(["home:7000"]);
      const store = lacksStore ? undefined : process.reach(this.#store);
      return { process, node, entities: await Entities.open(system, { node, store }) };
    });
  }

  #hostTills({ entities, node }: Host): void {
    const { actor, through } = this.#path;
    if (actor === "a durable actor") entities.host(DurableTills, () => new DurableTill(this));
    if (actor === "an actor by key") entities.hostInMemory(Tills, (key) => new Till(this, key));
    for (const key of this.cells.keys()) {
      if (actor === "an ordinary actor") this.#tills.set(key, entities.system.spawn(() => new Till(this, key)));
      if (through === "a name") node!.register(key, this.#tills.get(key) ?? entities.at(Tills, key), Paying);
    }
  }

  #prepareCaller(): void {
    const { entities } = this.#caller;
    const { through } = this.#path;
    if (through === "a step") {
      entities.host(Payments, async (key, { step }) => {
        await step("pay", ({ at }) => this.#pay(this.cells.get(key)!, at(Tills, key)), { tries: 1 });
      });
    } else if (through === "HTTP" || through === "a page") {
      this.#api = openGateway(entities, {
        kinds: ({ expose, accept }) => ({ till: expose(Tills, { allow: () => true, send: { pay: accept() } }) }),
      });
    }
  }

  #addressOf({ key }: Cell): TillRef {
    const { entities, node } = this.#caller;
    const { through } = this.#path;
    if (through === "a name") return new ClusterClient(node!).remoteAddr(key, Paying);
    const addr = this.#tills.get(key) ?? entities.at(Tills, key);
    return through === "a pool" ? pool([addr]) : addr;
  }

  async #call(cell: Cell): Promise<void> {
    const { entities, process } = this.#caller;
    switch (this.#path.through) {
      case "a step":
        await entities.at(Payments, cell.key).start(cell.key);
        return;
      case "a page": {
        const page = openPage(process.clock, new SeededRandom(1), () => this.#api, "ada");
        return await this.#pay(cell, page.at("till", cell.key));
      }
      case "HTTP": {
        const headers = { "authorization": "Bearer ada", "content-type": "application/json" };
        const init = { method: "POST", headers, body: '{"type":"pay"}' };
        const response = await this.#api.fetch(new Request(`${ORIGIN}/api/till/${cell.key}`, init));
        const { error } = await response.json();
        // The status 503 invites a retry too.
        cell.outcome = response.status === 503 ? "not-delivered" : error?.outcome ?? "answered";
        return;
      }
      default:
        return await this.#pay(cell, this.#addressOf(cell));
    }
  }

  async #pay(cell: Cell, till: { send(message: { type: "pay" }, options: object): Promise<unknown> }): Promise<void> {
    const options = cell.way === "started late" ? SOON : { timeout: 8_000 };
    cell.outcome = await till.send({ type: "pay" }, options).then(
      () => "answered",
      (error) => error instanceof MessageError || error instanceof CallError ? error.outcome : "answered",
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A shutdown writes the counts of repeated errors, which would otherwise be printed at the exit.
    await this.#sim.run(Promise.all(this.#systems.map((system) => system.shutdown())));
    for (const host of this.#sim.running) this.#sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

/** Whether a cell's outcome agrees with what its handler did. Only `started` may keep it from running. */
function isTrue({ way, runs, outcome }: Cell): boolean {
  if (runs === 0) return way.startsWith("started") && (outcome === "not-delivered" || outcome === "unknown");
  return runs === 1 && outcome !== "not-delivered";
}

for (const path of PATHS) {
  const { actor, place, through, lacksStore, closes } = path;
  const name = [actor, place, through && `through ${through}`, lacksStore && "without a store", closes && "in a close"];
  test(`each ask runs at most once and has a true outcome: ${name.filter(Boolean).join(" ")}`, async () => {
    await using world = new World(path);
    await world.play();
    assertEquals([...world.cells.values()].filter((cell) => !isTrue(cell)), []);
  });
}
