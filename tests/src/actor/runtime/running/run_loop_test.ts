import { assertEquals, assertRejects } from "@std/assert";
import { Actor, ActorSystem, type Addr, MailboxClosedError, type Message } from "../../../../../mod.ts";
import {
  type ActorProbe,
  type Instrument,
  setInstrument,
} from "../../../../../src/actor/runtime/reporting/instrument.ts";
import { type Resumable, Scheduler } from "../../../../../src/actor/runtime/running/scheduler.ts";
import { TURNS_PER_YIELD } from "../../../../../src/base/limits.ts";
import { act, type Do, Scripted, Stage } from "../../../../support/scripted.ts";
import { spawnTaker, take } from "../../../../support/taker.ts";

/** Hears of everything and says nothing. */
const quiet: Partial<ActorProbe> = {
  posted: () => ({ admitted: () => {}, taken: () => {} }),
  asked: () => ({ admitted: () => {}, taken: () => {}, replied: () => {}, failed: () => {} }),
  deadLetter: () => {},
};

const settled = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0));

Deno.test({
  name: "Scheduler.launch() runs tasks in FIFO order without starving other microtasks",
  permissions: "none",
  async fn() {
    const scheduler = new Scheduler({
      tickMs: 0,
      now: () => 0,
      yield: settled,
      schedule: () => ({ cancel: () => {} }),
    });
    const order: number[] = [];
    const launch = (n: number, next?: () => void) => {
      scheduler.launch({ resume: () => (order.push(n), next?.()) });
    };
    launch(0, () => launch(2));
    launch(1);
    assertEquals(order, []);
    await settled();
    assertEquals(order, [0, 1, 2]);
    // However long it has looked for more, and found nothing, nothing that comes then is forgotten.
    for (let steps = 0; steps < 12; steps++) {
      order.length = 0;
      launch(0);
      for (let step = 0; step < steps; step++) await undefined;
      launch(1);
      await settled();
      assertEquals(order, [0, 1]);
    }
    let resumed = 0;
    const endless: Resumable = { resume: () => void (++resumed < 1_000 && scheduler.launch(endless)) };
    scheduler.launch(endless);
    for (let step = 0; step < 5; step++) await undefined;
    assertEquals(resumed > 0 && resumed < 100, true);
    await settled();
    assertEquals(resumed, 1_000);
  },
});

Deno.test({
  name: "Scheduler.pauseFor() resumes in order, even when the time slice ends early",
  permissions: "none",
  async fn() {
    let time = 0;
    const clock = { tickMs: 0, now: () => time += 0.2, yield: settled, schedule: () => ({ cancel: () => {} }) };
    const scheduler = new Scheduler(clock);
    const resumed: number[] = [];
    for (let n = 0; n < 5_000; n++) {
      const waiting: Resumable = { resume: () => scheduler.spend() ? resumed.push(n) : scheduler.pauseFor(waiting) };
      scheduler.pauseFor(waiting);
    }
    while (resumed.length < 5_000) await settled();
    assertEquals(resumed.findIndex((n, place) => n !== place), -1);
  },
});

interface Nothing extends Message {
  readonly type: "nothing";
}

Deno.test({
  name: "actors spawned together start in order, even across scheduler yields",
  permissions: "none",
  async fn() {
    const started: number[] = [];
    class Starter extends Actor<Nothing> {
      readonly #n: number;
      constructor(n: number) {
        super();
        this.#n = n;
      }
      override started(): void {
        started.push(this.#n);
      }
      nothing(): void {}
    }
    await using system = new ActorSystem();
    const count = 2 * TURNS_PER_YIELD + 10;
    for (let n = 0; n < count; n++) system.spawn(() => new Starter(n));
    assertEquals(started, []);
    while (started.length < count) await settled();
    assertEquals(started.every((n, place) => n === place), true);
  },
});

Deno.test({
  name: "an actor that crashes on startup does not block others spawned with it",
  permissions: "none",
  async fn() {
    class Broken extends Actor<Nothing> {
      nothing(): void {}
    }
    // What `started` is to be is asked for outside of any turn.
    Object.defineProperty(Broken.prototype, "started", {
      get: () => {
        throw new Error("broken");
      },
    });
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    const broken = system.spawn(() => new Broken());
    const { addr } = spawnTaker(system);
    assertEquals(await addr.send(take(1)), 1);
    assertEquals((await broken.closed).reason, "failed");
  },
});

Deno.test({
  name: "an internal error in an actor's run loop closes its mailbox and stops its children",
  permissions: "none",
  async fn() {
    const fault = new Error("broken");
    const broken = () => {
      throw fault;
    };
    const probe = { ...quiet, handle: broken, ended: () => {} } as Partial<ActorProbe> as ActorProbe;
    setInstrument({ actor: () => probe, detached: (go) => go() } as Partial<Instrument> as Instrument);
    await using stage = new Stage();
    setInstrument(undefined);
    const children: Addr<Do>[] = [];
    const parent = await stage.spawn("parent", {
      started: (ctx) => void children.push(ctx.spawnChild(() => new Scripted())),
    });
    const gone = parent.closed;
    parent.trySend(act(() => {}));
    parent.trySend(act(() => {}));
    await stage.clock.settle();
    assertEquals(await gone, { addr: parent, reason: "failed", error: fault });
    assertEquals([parent.isAlive, children[0]!.isAlive, parent.trySend(act(() => {}))], [false, false, "closed"]);
    assertEquals((await children[0]!.closed).reason, "shutdown");
    await assertRejects(() => parent.send(act(() => {})), MailboxClosedError);
  },
});
