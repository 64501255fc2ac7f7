/**
 * The application of a history: append-only lists by key, and the random traffic that each node sends to them.
 * @module
 */

import { ask, type ContextOf, MethodActor, SupervisorStrategy, tell } from "../../../mod.ts";
import { type Entities, entity, type KeysOptions } from "../../../src/durable/mod.ts";
import { numbered } from "../probe_node.ts";
import { type Life, type ListState, Lives } from "./lives.ts";
import { FRONT, type Incarnation, type Scene } from "./scene.ts";
import { Searches } from "./searches.ts";
import { Writes } from "./writes.ts";

const IDLE_TIMEOUT_MS = 6_000;
const STRATEGIES = [SupervisorStrategy.stop, SupervisorStrategy.restart(1_000, 1_000, { backoff: 20 })];

const SINGLETON = "singleton";
const STEADY_KEYS = [...numbered("steady", 7), SINGLETON];
/** The keys whose actors are also asked to stop themselves or to fail. */
const UNSTABLE_KEYS: readonly string[] = numbered("unstable", 4);
/** The keys that get so few messages that their actors become idle. */
const RARE_KEYS = numbered("rare", 6);
const ALL_KEYS = [...STEADY_KEYS, ...UNSTABLE_KEYS, ...RARE_KEYS];
/** So many long keys take several pages, both in a listing and in a move. */
const CROWD_KEYS = numbered("crowd", 400).map((key) => key.padEnd(1_000, "."));
const WEIGHTED_KEYS = [STEADY_KEYS, STEADY_KEYS, STEADY_KEYS, UNSTABLE_KEYS, UNSTABLE_KEYS, RARE_KEYS];

/** A list of the ids of writes. Its hooks take a random time. */
class List extends MethodActor {
  readonly life: Life;
  readonly #workload: Workload;
  #usedAtMs: number;

  constructor(workload: Workload, life: Life) {
    super();
    this.life = life;
    this.#workload = workload;
    this.#usedAtMs = workload.scene.sim.now;
  }

  override async started(ctx: ContextOf<List>): Promise<void> {
    const { scene, lives } = this.#workload;
    // A node that has been away, or has lost its lease, discards its actors without their `stopped` hooks.
    ctx.address.closed.then(() => {
      const { wasAway, id } = this.life.host;
      if ((wasAway || scene.cutFromStore.has(id)) && this.life.endedAtMs === undefined) lives.end(this.life);
    });
    if (scene.random.chance(0.3)) await this.life.host.sleep(scene.random.pick([5, 150]));
  }

  async append({ id, workMs }: { id: number; workMs: number }): Promise<void> {
    this.#usedAtMs = this.#workload.scene.sim.now;
    if (workMs > 0) await this.life.host.sleep(workMs);
    this.#workload.writes.recordHandled(id);
    this.#workload.lives.recordMessage(this.life, id);
  }

  identify(): number {
    this.#usedAtMs = this.#workload.scene.sim.now;
    return this.life.id;
  }

  quit(_: object, ctx: ContextOf<List>): void {
    this.life.cause = "quit";
    ctx.stop();
  }

  fail(): void {
    this.life.cause = "failed";
    throw new Error("This failure is intended");
  }

  override async stopped(): Promise<void> {
    const { scene, lives } = this.#workload;
    // The test does not read `ctx.stopReason`, because a wrong reason would then excuse a lost state.
    const isIdle = Math.ceil(scene.sim.now - this.#usedAtMs) >= IDLE_TIMEOUT_MS && this.life.key !== SINGLETON;
    if (isIdle) this.life.cause ??= "idle";
    if (scene.random.chance(0.7)) await this.life.host.sleep(scene.random.pick([2, 40, 300, 1_400]));
    lives.end(this.life);
  }
}

const Lists = entity<List>("list");

/** The code that the nodes of a history run, and its records. */
export class Workload {
  readonly scene: Scene;
  readonly lives: Lives;
  readonly writes: Writes;
  readonly searches: Searches;
  isSending = true;
  readonly #strategy: SupervisorStrategy;

  constructor(scene: Scene) {
    this.scene = scene;
    this.lives = new Lives(scene);
    this.writes = new Writes(scene);
    this.searches = new Searches(scene, this.lives);
    this.#strategy = scene.random.pick(STRATEGIES);
  }

  host(host: Incarnation, entities: Entities): void {
    const handover = ({ life }: List): ListState => ({ lifeId: life.id, list: life.list });
    entities.hostInMemory(Lists, (key, state?: ListState) => new List(this, this.lives.start(key, host, state)), {
      idleTimeout: IDLE_TIMEOUT_MS,
      always: [SINGLETON],
      strategy: this.#strategy,
      ...this.scene.option === "handover" && { handover },
    });
  }

  /** Sends bursts of messages to random keys while the sender is up, without waiting for their results. */
  async send(sender: Incarnation, entities: Entities): Promise<void> {
    const { random } = this.scene;
    if (this.scene.hasCrowd && sender.id === FRONT) {
      for (const key of CROWD_KEYS) {
        this.#write(sender, entities, key);
      }
    }
    while (this.isSending && sender.stage === "up") {
      const key = random.pick(random.pick(WEIGHTED_KEYS));
      for (let left = random.pick([1, 1, 2, 5]); left > 0; left--) this.#write(sender, entities, key);
      await sender.sleep(random.next() * 700);
    }
  }

  /** Lists the keys, or looks one up, while the caller is up. It does not wait for the results. */
  async search(caller: Incarnation, entities: Entities): Promise<void> {
    const { random } = this.scene;
    const keys = this.scene.hasCrowd ? [...ALL_KEYS, ...CROWD_KEYS] : ALL_KEYS;
    const list = (range: KeysOptions) => Array.fromAsync(entities.running(Lists, range), ({ key }) => key);
    const locate = async (key: string) => await entities.locate(Lists, key, { timeout: 600 }) ? [key] : [];
    while (this.isSending && caller.stage === "up") {
      const key = random.pick(ALL_KEYS);
      const range = { prefix: random.pick(["", "", "s"]), after: random.pick(["", "", key]) };
      const wanted = keys.filter((one) => one.startsWith(range.prefix) && one > range.after);
      if (random.chance(0.4)) this.searches.record(caller, wanted, () => list(range));
      else if (random.chance(0.8)) this.searches.record(caller, [key], () => locate(key));
      else this.searches.record(caller, [], () => locate(`${key} mistyped`));
      await caller.sleep(random.next() * 1_500);
    }
  }

  /** Checks that the singleton runs, and that each key has one actor, which all `callers` reach and list. */
  async checkKeys(callers: readonly Entities[]): Promise<void> {
    if (this.lives.living(SINGLETON).length === 0) this.scene.report("The singleton does not run");
    await Promise.all(ALL_KEYS.map(async (key) => {
      const replies = await Promise.all(callers.map((caller) => ask(caller.at(Lists, key)).identify().catch(String)));
      const isOneActor = replies.every((reply) => typeof reply === "number" && reply === replies[0]);
      if (!isOneActor) this.scene.report(`The nodes do not all reach one actor of ${key}: ${replies}`);
      if (this.lives.living(key).length > 1) this.scene.report(`${key} still has several actors`);
    }));
    await Promise.all(callers.map(async (caller) => {
      // The nodes are not compared, because a shard may still move, and is then listed with its next owner.
      const listed = await Array.fromAsync(caller.running(Lists), ({ key }) => key);
      const missing = ALL_KEYS.filter((key) => this.lives.living(key).length > 0 && !listed.includes(key));
      if (missing.length > 0) this.scene.report(`The last listing lacks ${missing}`);
    }));
  }

  #write(sender: Incarnation, entities: Entities, key: string): void {
    const { random } = this.scene;
    const list = entities.at(Lists, key);
    if (UNSTABLE_KEYS.includes(key) && random.chance(0.15)) {
      ask(list)[random.pick(["quit", "fail"] as const)]().catch(() => "Only the actor's end matters");
    }
    const write = this.writes.create(sender, key);
    const message = { id: write.id, workMs: random.pick([0, 0, 0, 10, 150]) };
    const sending: Promise<string> = random.chance(0.5)
      ? tell(list).append(message)
      : ask(list).append(message, { timeout: random.pick([300, 5_000, 5_000]) }).then(() => "acknowledged");
    sending.catch((error) => error.outcome ?? "failed").then((result) => {
      write.result = result;
    });
  }
}
