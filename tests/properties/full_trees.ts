// Random supervision trees with tiny mailboxes, whose handlers and hooks await tells while actors fail and stop.

import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { type Addr, type ChildrenPolicy, type SpawnOptions, type StopOrder, SupervisorStrategy } from "../../mod.ts";
import { RELEASED_MAX } from "../../src/base/limits.ts";
import { recordEvents } from "../support/record.ts";
import { act, boom, type Do, Scripted } from "../support/scripted.ts";
import { VirtualSystem } from "../support/virtual.ts";
import { asyncProperty, pickBy, type Property } from "./property.ts";

type Of<A> = A extends fc.Arbitrary<infer T> ? T : never;

/** An actor's number. The root is the most likely, because it has the most descendants. */
const anyActor = fc.oneof(fc.constant(0), fc.nat(8));

/** Awaited tells to one actor. A longer loop may delay a restart until its stop timeout. */
const anyBurst = fc.record({
  to: anyActor,
  count: fc.constantFrom<number>(0, 1, 2, RELEASED_MAX),
  afterMs: fc.constantFrom(0, 3),
  isParallel: fc.boolean(),
});

const anyMember = fc.record({
  parent: fc.oneof(anyActor, anyActor, fc.constant(undefined)),
  capacity: fc.constantFrom(1, 2, 4),
  children: fc.constantFrom<ChildrenPolicy>("one-for-one", "one-for-all", "rest-for-one"),
  stopOrder: fc.constantFrom<StopOrder>("last-first", "together"),
  backoff: fc.constantFrom(0, 0, 20, "escalate" as const),
  handlerMs: fc.constantFrom(0, 1, 3),
  forwardsTo: fc.option(anyActor, { freq: 2 }),
  started: anyBurst,
  work: anyBurst,
  stopped: anyBurst,
});

const anyTree = fc.record({
  members: fc.array(anyMember, { minLength: 2, maxLength: 8 }),
  troubles: fc.array(
    fc.record({
      actor: anyActor,
      kind: fc.constantFrom("fail", "fail", "fail", "fail", "stop", "drain"),
      afterMs: fc.constantFrom(0, 2, 10, 60),
    }),
    { minLength: 1, maxLength: 4 },
  ),
});

/** What has become of a tell. */
interface Receipt {
  readonly n: number;
  result?: string;
  handled: number;
  reported: number;
}

/** The running actors of a case, and the receipts of their tells. */
class Tree {
  readonly addrs: Addr<Do>[] = [];
  readonly receipts = new Map<unknown, Receipt>();
  readonly overtaken: number[] = [];
  readonly #lastHandled = new Map<Addr<Do>, number>();
  readonly #system: VirtualSystem;
  readonly #members: readonly Of<typeof anyMember>[];

  constructor(system: VirtualSystem, members: readonly Of<typeof anyMember>[]) {
    this.#system = system;
    this.#members = members;
    this.#spawnBelow(undefined, (factory, options) => system.spawn(factory, options));
  }

  async sleep(ms: number): Promise<void> {
    if (ms > 0) await new Promise<void>((resolve) => this.#system.clock.schedule(ms, resolve));
  }

  async send({ to, count, afterMs, isParallel }: Of<typeof anyBurst>): Promise<void> {
    await this.sleep(afterMs);
    if (isParallel) await Promise.all(Array.from({ length: count }, () => this.#tell(to, 2)));
    else for (let n = 0; n < count; n++) await this.#tell(to, 2);
  }

  async #tell(to: number, hops: number): Promise<void> {
    const addr = this.addrs[to % this.#members.length];
    if (addr === undefined) return;
    const { handlerMs, forwardsTo } = pickBy(this.#members, to);
    const receipt: Receipt = { n: this.receipts.size, handled: 0, reported: 0 };
    const message = act(async () => {
      receipt.handled++;
      if (receipt.n < (this.#lastHandled.get(addr) ?? 0)) this.overtaken.push(receipt.n);
      this.#lastHandled.set(addr, receipt.n);
      await this.sleep(handlerMs);
      if (forwardsTo !== null && hops > 0) await this.#tell(forwardsTo, hops - 1);
    });
    this.receipts.set(message, receipt);
    receipt.result = await addr.doSend(message);
  }

  #spawnBelow(above: number | undefined, spawn: (factory: () => Scripted, options: SpawnOptions<Do>) => Addr<Do>) {
    for (const [n, { parent, capacity, children, stopOrder, backoff, started, stopped }] of this.#members.entries()) {
      if (above !== (n === 0 || parent === undefined ? undefined : parent % n)) continue;
      const strategy = backoff === "escalate"
        ? SupervisorStrategy.escalate
        : SupervisorStrategy.restart(100, 1_000, { backoff });
      const factory = () =>
        new Scripted({
          started: (ctx) => {
            this.#spawnBelow(n, (factory, options) => ctx.spawnChild(factory, options));
            return this.send(started);
          },
          stopped: () => this.send(stopped),
        });
      this.addrs[n] = spawn(factory, { name: `a${n}`, capacity, children, stopOrder, strategy });
    }
  }
}

async function checkTree({ members, troubles }: Of<typeof anyTree>): Promise<void> {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const events = recordEvents(system);
  const tree = new Tree(system, members);
  for (const { actor, kind, afterMs } of troubles) {
    await system.clock.advance(afterMs);
    const addr = pickBy(tree.addrs, actor);
    if (kind === "fail") addr.doSend(act(() => tree.sleep(5).then(boom)));
    else system.clock.schedule(5, () => system.stop(addr, { drain: kind === "drain" }));
    tree.send({ to: actor, count: 6, afterMs: 0, isParallel: true });
    for (const [n, { work }] of members.entries()) tree.addrs[n]!.doSend(act(() => tree.send(work)));
  }
  await system.clock.runUntilIdle();
  const silent = new Set(tree.addrs.filter(({ isAlive }) => isAlive));
  for (const addr of silent) addr.doSend(act(() => silent.delete(addr)));
  await system.clock.settle();
  const abandoned: string[] = [];
  for (const event of events) {
    if (event.kind === "dead-letter" && tree.receipts.has(event.message)) tree.receipts.get(event.message)!.reported++;
    if ("error" in event && `${event.error}`.includes("abandoned")) abandoned.push(`${event.error}`);
  }
  const wrong = [...tree.receipts.values()].filter(({ result, handled, reported }) =>
    result === undefined || handled + reported !== 1 || (handled > 0 && result !== "sent")
  );
  assertEquals(
    { hung: [...silent].map(({ id }) => id), abandoned, wrong, overtaken: tree.overtaken },
    { hung: [], abandoned: [], wrong: [], overtaken: [] },
  );
}

/** The law of supervision with full mailboxes. */
export const FULL_TREES: Property = asyncProperty(
  "a tree with full mailboxes never hangs, and each tell is handled or reported once, in order",
  1_500,
  anyTree,
  checkTree,
);
