// Seeded random trees with tiny mailboxes, in which starts, failures, traffic and shutdowns overlap.

import { assert, assertEquals, assertLess } from "@std/assert";
import { type Addr, type Context, LateReply, whenIdle, whenStarted } from "../../../../mod.ts";
import { sampleOf } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { act, type Do } from "../../../support/scripted.ts";
import { forSeeds, type Seeded } from "../../../support/seeded.ts";
import { escalateAfter, fail, type Job, type Plan, TreeStage } from "./stage.ts";

/** A position in a tree, with the behaviour of the actors that fill it. */
interface Part {
  readonly name: string;
  readonly parent: Part | undefined;
  readonly children: Part[];
  readonly plan: Plan;
  readonly startMs: number;
  readonly stopMs: number;
  readonly heedsSignal: boolean;
  readonly tellsToParent: number;
  failingStarts: number;
  latest?: Instance;
}

/** One incarnation of a part. Its times are ticks of a counter, because many events share a millisecond. */
interface Instance {
  readonly signal: AbortSignal;
  readonly beganAt: number;
  /** The documented exception to the order: a child that is spawned while a sibling restarts is no part of that. */
  readonly mayStartEarly: boolean;
  upAt: number;
  hasStopped: boolean;
}

function randomParts(random: Seeded): Part[] {
  const parts: Part[] = [];
  for (let count = random.pick([3, 5, 9]); count > 0; count--) {
    const parent = random.pick([parts[0], parts[0], ...parts]);
    const maxRestarts = random.pick(parent === undefined ? [0, 99, 99, 99] : [0, 1, 3]);
    const part: Part = {
      name: `part-${parts.length}`,
      parent,
      children: [],
      plan: {
        children: random.pick(["one-for-one", "one-for-all", "rest-for-one"] as const),
        strategy: escalateAfter(maxRestarts, random.pick([0, 0, 15])),
        capacity: random.pick([1, 2, 256]),
        stopOrder: random.pick(["last-first", "together"] as const),
      },
      startMs: random.pick([0, 3, 10]),
      stopMs: random.pick([0, 0, 8]),
      heedsSignal: random.pick([true, false]),
      tellsToParent: parent === undefined ? 0 : random.pick([0, 0, 3]),
      failingStarts: random.pick([0, 0, 0, 0, 1, 3]),
    };
    parent?.children.push(part);
    parts.push(part);
  }
  return parts;
}

function olderSiblingsOf(part: Part): Part[] {
  return part.parent?.children.slice(0, part.parent.children.indexOf(part)) ?? [];
}

function isUp({ latest }: Part): boolean {
  return latest !== undefined && latest.upAt < Infinity && !latest.signal.aborted;
}

/** A random tree that gets failures and messages during its first 60 ms. */
class TreeStorm {
  readonly stage: TreeStage = new TreeStage();
  readonly #random: Seeded;
  readonly #parts: readonly Part[];
  readonly #root: Addr<Do>;
  /** An assertion inside an actor would only fail that actor, so its violations are collected here. */
  readonly #violations: string[] = [];
  #tick = 0;
  #pendingWaits = 0;
  #wasIdle = false;

  constructor(random: Seeded) {
    this.#random = random;
    this.#parts = randomParts(random);
    this.#spawn(this.#parts[0]!).catch(() => "The root may give up");
    this.#root = this.stage.at("part-0");
    for (let n = random.pick([1, 3, 6]); n > 0; n--) {
      this.stage.clock.schedule(random.pick([1, 3, 4, 10, 13, 20, 40, 60]), () => this.#send(fail));
    }
    for (let n = random.pick([0, 5, 20]); n > 0; n--) {
      this.stage.clock.schedule(random.pick([1, 10, 30, 60]), () => this.#send(this.#job(3)));
    }
  }

  /** The tree becomes idle. Unless its root has given up, all parts are then up, and groups have started in order. */
  async assertRecovers(): Promise<void> {
    const idle = whenIdle(this.#random.pick([this.stage.system, this.#root]), { timeout: 20_000 });
    await this.stage.settle(idle.then((isIdle) => {
      this.#wasIdle = isIdle;
    }));
    assertEquals({ wasIdle: this.#wasIdle, pendingWaits: this.#pendingWaits }, { wasIdle: true, pendingWaits: 0 });
    if (!this.#root.isAlive) return;
    for (const part of this.#parts) {
      assert(isUp(part), `${part.name} is down`);
      if (part.parent?.plan.children === "one-for-one" || part.latest!.mayStartEarly) continue;
      for (const older of olderSiblingsOf(part)) {
        assertLess(older.latest!.upAt, part.latest!.beganAt, `${part.name} has started before ${older.name} was up`);
      }
    }
  }

  /** A shutdown abandons nothing, ends all waits, and runs every `stopped` hook. */
  async assertShutsDown(drain: boolean): Promise<void> {
    assertLess((await this.stage.settle(this.stage.system.shutdown({ drain }))).ms, 5_000);
    const running = this.#parts.filter(({ latest }) => latest?.hasStopped === false).map(({ name }) => name);
    assertEquals(
      { running, pendingWaits: this.#pendingWaits, violations: this.#violations },
      { running: [], pendingWaits: 0, violations: [] },
    );
  }

  async #spawn(part: Part, parent?: Context<Do>): Promise<void> {
    // Each older sibling has been up, so only a failure during this start of the parent can have brought it down.
    const isSiblingDown = !olderSiblingsOf(part).every(isUp);
    let hasStarted = false;
    const started: Job = async (ctx) => {
      await this.#start(part, ctx, isSiblingDown && ctx.restarts === 0);
      hasStarted = true;
    };
    const stopped: Job = async () => {
      if (part.stopMs > 0) await this.stage.wait(part.stopMs);
      part.latest!.hasStopped = true;
    };
    const addr = this.stage.add(part.name, { ...part.plan, started, stopped }, parent);
    this.#pendingWaits++;
    await whenStarted(addr).finally(() => this.#pendingWaits--);
    if (!hasStarted) this.#violations.push(`The wait for ${part.name} has resolved before its start`);
  }

  async #start(part: Part, ctx: Context<Do>, mayStartEarly: boolean): Promise<void> {
    this.#noteWork();
    if (part.latest?.hasStopped === false) this.#violations.push(`${part.name} overlaps with its predecessor`);
    part.latest = { signal: ctx.signal, beganAt: ++this.#tick, mayStartEarly, upAt: Infinity, hasStopped: false };
    if (part.startMs > 0) await (part.heedsSignal ? ctx.sleep(part.startMs) : this.stage.wait(part.startMs));
    if (part.failingStarts-- > 0) fail();
    for (let n = 0; n < part.tellsToParent; n++) await this.stage.tell(part.parent!.name, this.#job(0));
    for (const child of part.children) await this.#spawn(child, ctx);
    part.latest.upAt = ++this.#tick;
  }

  /** A job that may fail, or cause up to `hops` further jobs by a tell, a piped promise or a late reply. */
  #job(hops: number): Job {
    return (ctx) => {
      this.#noteWork();
      if (hops === 0) return;
      const next = this.#job(hops - 1);
      const way = this.#random.pick(["tell", "tell", "pipe", "late", "end"]);
      if (way === "tell") return this.stage.wait(this.#random.pick([1, 25])).then(() => this.#send(next));
      if (way === "pipe") return ctx.pipeToSelf(ctx.sleep(25), () => act(next));
      if (way === "end") return this.#random.below(3) === 0 && fail();
      ctx.address.send(act(replyLater)).then(() => this.#send(next), () => "The actor may restart first");
      return undefined;
    };
  }

  #send(job: Job): Promise<unknown> | undefined {
    return this.stage.addrs.get(this.#random.pick(this.#parts).name)?.doSend(act(job));
  }

  #noteWork(): void {
    if (this.#wasIdle) this.#violations.push("An actor has worked after whenIdle() had resolved");
  }
}

function replyLater(ctx: Context<Do>): LateReply<void> {
  const reply = new LateReply<void>();
  ctx.runLater(25, act(() => reply.resolve()));
  return reply;
}

test("a random tree becomes idle after a storm, with all its parts up and in order", async () => {
  using _log = recordLog();
  await forSeeds(sampleOf(3_000), async (random) => {
    const storm = new TreeStorm(random);
    await storm.stage.clock.advance(60);
    await storm.assertRecovers();
    await storm.assertShutsDown(true);
  });
});

test("a random tree shuts down cleanly in the middle of a storm", async () => {
  using _log = recordLog();
  await forSeeds(sampleOf(2_000), async (random) => {
    const storm = new TreeStorm(random);
    await storm.stage.clock.advance(random.pick([2, 11, 25, 60]));
    await storm.assertShutsDown(random.pick([true, false]));
  });
});
