/**
 * A simulated program with one actor or workflow, which a caller reaches on one of several paths. It collects what an
 * engineer would read after a failure: the caller's errors with their causes, and the log.
 * @module
 */

import {
  ActorSystem,
  type Clock,
  type ContextOf,
  MethodActor,
  pool,
  type SendOptions,
  type SpawnOptions,
} from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "@cinema/cinema/durable";
import { protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { type SimulatedProcess, Simulation } from "@cinema/cinema/testing";
import { recordLog } from "../../support/recorded_log.ts";

/** How the caller reaches the actor. `start` and `result` are calls of a workflow. A far actor is on the host b. */
export type Path = "local" | "pool" | "far server" | "far name" | ByKey | `far ${ByKey}`;
type ByKey = "in memory" | "durable" | "start" | "result";

/** The code of the program that can misbehave. `tick` is a timer's handler, and the last three are a stream's. */
export type Code = "factory" | "step" | "started" | "stopped" | "terminated" | "tick" | "item" | "finished" | "failed";

export interface Setup {
  readonly hangs?: Code;
  readonly throws?: Code;
  readonly options?: Pick<
    SpawnOptions<never>,
    "capacity" | "maxWaiting" | "strategy" | "handlerTimeout" | "idleTimeout"
  >;
  /** Whether the entities have a node, although the actor is in the caller's process. */
  readonly hasNode?: boolean;
}

/** What the addresses of all paths have in common. */
interface Target {
  send(message: object, options?: SendOptions): Promise<unknown>;
  doSend(message: object, options?: SendOptions): Promise<unknown>;
}

interface Host {
  readonly system: ActorSystem;
  node?: ClusterNode;
  server?: RemoteServer;
  entities?: Entities;
}

class Child extends MethodActor {
  override started(ctx: ContextOf<Child>): void {
    ctx.stop();
  }
}

class Till extends MethodActor {
  readonly #scene: Scene;

  constructor(scene: Scene) {
    super();
    this.#scene = scene;
    scene.run("factory");
  }

  override started(ctx: ContextOf<Till>): Promise<void> | undefined {
    const scene = this.#scene;
    const code = scene.setup.hangs ?? scene.setup.throws;
    if (code === "tick") ctx.runLater(10, { type: "tick" });
    if (code === "terminated") ctx.spawnChild(() => new Child());
    if (code === "item" || code === "finished" || code === "failed") {
      ctx.addStream(code === "failed" ? brokenSocket() : ReadableStream.from([1]), {
        item: () => scene.run("item"),
        finished: () => scene.run("finished"),
        failed: () => scene.run("failed"),
      });
    }
    return scene.run("started");
  }

  override stopped(): Promise<void> | undefined {
    return this.#scene.run("stopped");
  }

  override terminated(): Promise<void> | undefined {
    return this.#scene.run("terminated");
  }

  tick(): Promise<void> | undefined {
    return this.#scene.run("tick");
  }

  pay(): void {}

  async slow({ ms }: { ms: number }): Promise<void> {
    await this.#scene.sleep(ms);
  }

  crash(): void {
    throw new Error("my bug");
  }

  hangUp(_: object, ctx: ContextOf<Till>): void {
    ctx.addStream(brokenSocket(), { item() {}, failed: () => ctx.stop() });
    ctx.stop();
  }
}

class DurableTill extends DurableMethodActor<{ paid: number }> {
  readonly rows = new Collection<number, number>(this, "rows");
  readonly #scene: Scene;

  constructor(scene: Scene) {
    super({ paid: 0 });
    this.#scene = scene;
  }

  started(): void {
    this.#scene.run("started");
  }

  stopped(): void {
    this.#scene.run("stopped");
  }

  pay(): void {
    this.state.paid++;
  }

  /** Unlike an `async` handler, this one starts before earlier turns are stored. */
  audit(): Promise<void> {
    return this.#scene.sleep(9_000);
  }

  writeRow(): void {
    this.rows.set(1, 1);
  }

  readRow(): number | undefined {
    return this.rows.get(1);
  }

  remind(_: object, ctx: DurableContextOf<DurableTill>): void {
    ctx.runLater(1_000, { type: "slow", ms: 9_000 });
  }

  async slow({ ms }: { ms: number }): Promise<void> {
    await this.#scene.sleep(ms);
  }

  crash(): void {
    throw new Error("my bug");
  }
}

function brokenSocket(): ReadableStream<number> {
  return new ReadableStream({ start: (controller) => controller.error(new Error("my socket was reset")) });
}

const TillProtocol = protocol(Till, ["pay", "slow", "crash"]);
const Tills = entity<Till>("till");
const DurableTills = entity<DurableTill>("till");
const Orders = workflow<number, void>("order");

/** The program on one path. The caller is on the host a. */
export class Scene implements Disposable {
  readonly sim: Simulation = new Simulation();
  readonly path: Path;
  readonly setup: Setup;
  /** The host of the actor, its name, and the host of the caller. */
  home!: Host;
  readonly homeName: string;
  caller!: Host;
  target!: Target;
  readonly #store = new MemoryStore({ shards: 1, forgets: false });
  readonly #errors: string[] = [];
  readonly #log = recordLog();
  #clock!: Clock;

  constructor(path: Path, setup: Setup) {
    this.path = path;
    this.setup = setup;
    this.homeName = path.startsWith("far") ? "b" : "a";
  }

  get isWorkflow(): boolean {
    return /start|result/.test(this.path);
  }

  get texts(): string[] {
    return [...this.#errors, ...this.#log.records.map(({ message }) => message)];
  }

  async start(): Promise<void> {
    this.home = await this.startHost(this.homeName, "hosts");
    this.caller = this.homeName === "a" ? this.home : await this.startHost("a", "calls");
    if (this.caller !== this.home) await this.sim.advance(1_000);
  }

  startHost(name: string, role: "hosts" | "calls"): Promise<Host> {
    return this.sim.start(name, async (process) => {
      const host: Host = { system: new ActorSystem(process) };
      if (role === "hosts") this.#clock = process.clock;
      if (this.setup.hasNode || (this.homeName === "b" && this.path !== "far server")) {
        host.node = new ClusterNode(name, process.addr, process);
        await host.node.join([`${this.homeName}:7000`]);
      }
      let target: unknown;
      if (/local|pool|server|name/.test(this.path)) {
        target = await (role === "hosts" ? this.#spawn(host, process) : this.#connect(host, process));
      } else {
        const { system, node } = host;
        host.entities = await Entities.open(system, { store: process.reach(this.#store), ...node && { node } });
        if (role === "hosts") this.#host(host.entities);
        if (!this.isWorkflow) target = host.entities.at(Tills, "ada");
      }
      if (name === "a") this.target = target as Target;
      return host;
    });
  }

  async #spawn(host: Host, { addr, clock, random, transport }: SimulatedProcess): Promise<unknown> {
    if (this.path === "far server") host.server = await RemoteServer.bind(addr, { clock, random, transport });
    const till = host.system.spawn(() => new Till(this), { name: "till", ...this.setup.options });
    host.server?.register("till", till, TillProtocol);
    host.node?.register("till", till, TillProtocol);
    return this.path === "pool" ? pool([till]) : till;
  }

  async #connect({ node }: Host, { clock, random, transport }: SimulatedProcess): Promise<unknown> {
    if (node !== undefined) return new ClusterClient(node).remoteAddr("till", TillProtocol);
    return (await RemoteClient.connect("b:7000", { clock, random, transport })).remoteAddr("till", TillProtocol);
  }

  #host(entities: Entities): void {
    const { capacity: _, ...durableOptions } = this.setup.options ?? {};
    if (this.path.endsWith("in memory")) entities.hostInMemory(Tills, () => new Till(this), this.setup.options);
    else if (this.path.endsWith("durable")) entities.host(DurableTills, () => new DurableTill(this), durableOptions);
    else {
      entities.host(Orders, async (ms, { step }) => {
        this.run("started");
        await step("charge", () => this.run("step") ?? this.sleep(ms));
      });
    }
  }

  /** Hangs or throws, if the setup says so for this code. */
  run(code: Code): Promise<void> | undefined {
    if (this.setup.throws === code) throw new Error("my bug");
    return this.setup.hangs === code ? new Promise(() => {}) : undefined;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.schedule(ms, resolve));
  }

  /** Makes the call of this path, whose work takes `ms`, and keeps its error. */
  call(options: SendOptions = {}, ms = 0): Promise<void> {
    if (!this.isWorkflow) return this.keep(this.target.send(ms > 0 ? { type: "slow", ms } : { type: "pay" }, options));
    const order = this.caller.entities!.at(Orders, "ada");
    if (this.path.endsWith("start")) return this.keep(order.start(ms, options));
    return this.keep(order.result({ timeout: 5_000, ...options }));
  }

  /** Sends a tell, unless the path leads to a workflow. */
  async tell(options: SendOptions): Promise<void> {
    if (!this.isWorkflow) await this.keep(this.target.doSend({ type: "pay" }, options));
  }

  /** Keeps the error of a call, with its causes. */
  async keep(call: Promise<unknown>): Promise<void> {
    try {
      await call;
    } catch (error) {
      const chain = [];
      for (let next = error; next instanceof Error; next = next.cause) chain.push(`${next}`);
      this.#errors.push(chain.join(" < "));
    }
  }

  /** Loads the actor, or starts the workflow whose result is awaited, with a step of `ms`. */
  async warmUp(ms = 90_000): Promise<void> {
    const order = this.isWorkflow ? this.caller.entities!.at(Orders, "ada") : undefined;
    if (this.path.endsWith("start")) await order!.status();
    else await (order?.start(ms) ?? this.call());
    await this.sleep(100);
  }

  /** Sends tells that take `ms` each. */
  occupy(ms: number, count = 1): void {
    for (let n = 0; n < count; n++) this.target.doSend({ type: "slow", ms });
  }

  withIdempotencyKey(): Target {
    return this.caller.entities!.at(DurableTills, "ada", { idempotencyKey: "1" }) as Target;
  }

  slowDownStore(): void {
    this.sim.setDelay([900, 900], [this.homeName], ["store"]);
    this.sim.setDelay([900, 900], ["store"], [this.homeName]);
  }

  async shutDown(): Promise<void> {
    await this.home.entities?.close();
    await this.home.system.shutdown();
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}
