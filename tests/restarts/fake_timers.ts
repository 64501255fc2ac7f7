// Subscribers whose second of ten periodic flushes fails, under the fake timers of a test runner.

import { ActorSystem } from "../../mod.ts";
import { act, boom } from "../support/scripted.ts";
import { AT_HAND, Hub, SUBSCRIPTIONS } from "./feeds.ts";
import { inEachTree, outcomeOf, plant, type Row, type Tree, turns } from "./stage.ts";

const PLATFORM = { Date, setTimeout, clearTimeout };

/** Like Sinon's, these timers let the event loop take one turn between two of them. */
class FakeTimers implements Disposable {
  #now = 0;
  readonly #timers = new Set<{ at: number; run: () => void }>();

  constructor() {
    const now = () => this.#now;
    Object.assign(globalThis, {
      Date: class extends PLATFORM.Date {
        static override now = now;
      },
      setTimeout: (run: () => void, ms: number) => {
        const timer = { at: this.#now + ms, run };
        this.#timers.add(timer);
        return timer;
      },
      clearTimeout: (timer: never) => this.#timers.delete(timer),
    });
  }

  async advanceTo(end: number): Promise<void> {
    for (;;) {
      const [next] = [...this.#timers].sort((a, b) => a.at - b.at);
      if (next === undefined || next.at > end) return;
      this.#timers.delete(next);
      this.#now = next.at;
      next.run();
      await turns(1);
    }
  }

  [Symbol.dispose](): void {
    Object.assign(globalThis, PLATFORM);
  }
}

async function play(source: string, tree: Tree): Promise<string> {
  using timers = new FakeTimers();
  await using system = new ActorSystem({ onUnobservedFailure() {} });
  const hub = new Hub(true);
  let [flushes, hears] = [0, false];
  const item = () => void (hears = true);
  const subject = plant(system, tree, (ctx) => {
    ctx.addStream((SUBSCRIPTIONS[source] ?? AT_HAND[source]!)(hub, ctx, item)!, { item });
    ctx.runInterval(1_000, act(() => ++flushes === 2 && boom()));
  });
  await turns(6);
  await timers.advanceTo(10_000);
  await turns(8);
  hub.publish("1");
  await turns(8);
  return outcomeOf(subject, hears, `${flushes}`);
}

export const FAKE_TIMERS: Map<string, Row> = new Map();
for (const source of ["plain", "async cancel", "1 transform", "3 transforms", "preventCancel, 3"]) {
  FAKE_TIMERS.set(source, inEachTree((tree) => play(source, tree)));
}
