// Needs its own isolate: fake time moves the system clock for good.

import { assertEquals } from "@std/assert";
import { ActorSystem, LateReply } from "../../mod.ts";
import { systemClock } from "../../src/clock.ts";
import { Entities, workflow } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { act, Scripted } from "../support/scripted.ts";

needs("read");

const PLATFORM = { Date, setTimeout, clearTimeout };
const globals = () => [Object.getOwnPropertyDescriptor(globalThis, "Date"), Date.now, Date.prototype.constructor];
const BEFORE = globals();

/**
 * Has the traits of `FakeTime` of `@std/testing`: `Date` is a proxy, all instances share their functions, those throw
 * after a restore, and each instance numbers its timers from 1.
 */
class FakeTime implements Disposable {
  static #active: FakeTime | undefined;
  static readonly #read = (): number => FakeTime.#active!.now;
  static readonly #fakes = {
    // deno-lint-ignore cinema/plain-language -- It is what the real one does.
    Date: new Proxy(Date, { get: (real, name) => name === "now" ? FakeTime.#read : Reflect.get(real, name) }),
    setTimeout(run: () => void, ms: number): number {
      const time = FakeTime.#active!;
      time.timers.set(++time.lastId, { run, at: time.now + ms });
      return time.lastId;
    },
    clearTimeout: (id: number): boolean => FakeTime.#active!.timers.delete(id),
  };

  now = 1_000_000;
  lastId = 0;
  readonly timers = new Map<number, { run: () => void; at: number }>();

  constructor() {
    Object.assign(globalThis, FakeTime.#fakes);
    FakeTime.#active = this;
  }

  restoreFor(use: () => void): void {
    Object.assign(globalThis, PLATFORM);
    use();
    Object.assign(globalThis, FakeTime.#fakes);
  }

  async tickAsync(ms: number): Promise<void> {
    await new Promise((resolve) => this.restoreFor(() => setTimeout(resolve, 0)));
    for (const end = this.now + ms;;) {
      const [first] = [...this.timers].sort(([, a], [, b]) => a.at - b.at);
      if (first === undefined || first[1].at > end) return void (this.now = end);
      this.timers.delete(first[0]);
      this.now = first[1].at;
      first[1].run();
    }
  }

  [Symbol.dispose](): void {
    FakeTime.#active = undefined;
    Object.assign(globalThis, PLATFORM);
  }
}

Deno.test("workflows read the time of a FakeTime, repeat it if they are strict, and leave Date as it was", async () => {
  const Naps = workflow("nap", async (_: void, { sleep }) => {
    const before = Date.now();
    await sleep(5_000);
    return [before, Date.now()];
  });
  const Loose = workflow<void, number>("loose");
  {
    using time = new FakeTime();
    await using entities = await Entities.open();
    entities.host(Naps);
    entities.host(Loose, () => Promise.resolve(Date.now()));
    const nap = entities.at(Naps, "a");
    await nap.start();
    while ((await nap.status()).waits !== "sleep") await time.tickAsync(0);
    await time.tickAsync(5_000);
    assertEquals(await nap.result(), [1_000_000, 1_005_000]);
    await entities.at(Loose, "a").start();
    assertEquals(await entities.at(Loose, "a").result(), 1_005_000);
  }
  assertEquals(globals(), BEFORE);
});

Deno.test("a timer is cleared until its FakeTime is restored, and never in another one", () => {
  const set = () => systemClock.schedule(10, () => {});
  const first = new FakeTime();
  const [a, b, c] = [set(), set(), set()];
  first.restoreFor(() => c.cancel());
  assertEquals([...first.timers.keys()], [1, 2]);
  first[Symbol.dispose]();
  assertEquals(globals(), BEFORE);
  b.cancel();
  using second = new FakeTime();
  setTimeout(() => {}, 10);
  a.cancel();
  assertEquals([...second.timers.keys()], [1]);
});

Deno.test("a shared system fires its timers and timeouts under each FakeTime, after any number of others", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Scripted());
  for (const others of [0, 1, 100]) {
    using time = new FakeTime();
    const seen = { others: 0, timers: 0, timeouts: 0 };
    for (let n = 0; n < others; n++) setTimeout(() => seen.others++, 100);
    await addr.send(act((ctx) => void ctx.runLater(1_000, act(() => seen.timers++))));
    addr.send(act(() => new LateReply()), { timeout: 500 }).catch(() => seen.timeouts++);
    await time.tickAsync(1_000);
    // This timer is left set, and is due before that of the next round.
    await addr.send(act((ctx) => void ctx.runLater(200, act(() => {}))));
    assertEquals(seen, { others, timers: 1, timeouts: 1 });
  }
});

Deno.test("asks under a FakeTime share one timer", async () => {
  using time = new FakeTime();
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Scripted());
  for (let n = 0; n < 100; n++) await addr.send(act(() => {}));
  assertEquals(time.lastId, 1);
});
