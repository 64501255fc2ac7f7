import { assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { ABANDONED, HandlerWait, type Waiting } from "../../../../../src/actor/runtime/running/handler_wait.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";

/** Tells whoever has called {@linkcode settle}, and notes what comes too late. */
class Asker implements Waiting {
  readonly late: unknown[] = [];
  fulfilled!: (value: unknown) => void;
  rejected!: (error: unknown) => void;
  rejectedLate = (error: unknown) => void this.late.push(error);
}
const askers = new WeakMap<HandlerWait, Asker>();

function settle<T>(handlerWait: HandlerWait, promise: PromiseLike<T>): Promise<unknown> {
  return new Promise((fulfilled, rejected) => {
    Object.assign(askers.get(handlerWait)!, { fulfilled, rejected });
    handlerWait.wait(promise);
  });
}

/** Waits through `handlerWait`, and tells how it ended; `"pending"` until then. */
function wait(handlerWait: HandlerWait, promise: PromiseLike<unknown> = new Promise(() => {})): { ended: unknown } {
  const waiting: { ended: unknown } = { ended: "pending" };
  settle(handlerWait, promise).then((value) => waiting.ended = value, (error) => waiting.ended = ["rejected", error]);
  return waiting;
}

function setUp(): { clock: ManualClock; handlerWait: HandlerWait; late: unknown[] } {
  const clock = new ManualClock();
  const asker = new Asker();
  const handlerWait = new HandlerWait(clock, asker);
  askers.set(handlerWait, asker);
  return { clock, late: asker.late, handlerWait };
}

Deno.test({
  name: "HandlerWait.settle() settles as the promise does, and waits for ever without a limit",
  permissions: "none",
  async fn() {
    const { clock, handlerWait, late } = setUp();
    assertEquals(await settle(handlerWait, Promise.resolve(5)), 5);
    const error = new RangeError("no");
    assertStrictEquals(await assertRejects(() => settle(handlerWait, Promise.reject(error))), error);
    const waiting = wait(handlerWait);
    await clock.advance(1e9);
    assertEquals([waiting.ended, late], ["pending", []]);
  },
});

Deno.test({
  name: "HandlerWait treats a fake native promise as await does",
  permissions: "none",
  async fn() {
    const { handlerWait } = setUp();
    await assertRejects(() => settle(handlerWait, Object.create(Promise.prototype)), TypeError);
    assertEquals(await settle(handlerWait, Object.assign(Promise.resolve(2), { then: () => {} })), 2);
  },
});

Deno.test({
  name: "HandlerWait.busyMs is how long the current promise has been waited for",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    assertEquals(handlerWait.busyMs, undefined);
    const work = Promise.withResolvers<void>();
    const settled = settle(handlerWait, work.promise);
    assertEquals(handlerWait.busyMs, 0);
    await clock.advance(70);
    assertEquals(handlerWait.busyMs, 70);
    work.resolve();
    await settled;
    assertEquals(handlerWait.busyMs, undefined);
  },
});

Deno.test({
  name: "HandlerWait.limit() abandons the current wait at its deadline and no earlier",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    const waiting = wait(handlerWait);
    handlerWait.limit(100);
    await clock.advance(99);
    assertEquals(waiting.ended, "pending");
    await clock.advance(1);
    assertEquals([waiting.ended, handlerWait.busyMs], [["rejected", ABANDONED], undefined]);
  },
});

Deno.test({
  name: "HandlerWait.limit() applies to later waits, and the earliest deadline wins",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    handlerWait.limit(100);
    handlerWait.limit(500);
    await clock.advance(60);
    const waiting = wait(handlerWait);
    await clock.advance(40);
    assertEquals(waiting.ended, ["rejected", ABANDONED]);
    // Past the limit: not even a turn of the event loop is waited for.
    const next = wait(handlerWait);
    await clock.advance(0);
    assertEquals(next.ended, ["rejected", ABANDONED]);
  },
});

Deno.test({
  name: "HandlerWait.limit() can be tightened while it waits",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    const waiting = wait(handlerWait);
    handlerWait.limit(1_000);
    handlerWait.limit(10);
    await clock.advance(10);
    assertEquals(waiting.ended, ["rejected", ABANDONED]);
  },
});

Deno.test({
  name: "HandlerWait.renew() clears the deadline",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    handlerWait.limit(10);
    handlerWait.renew();
    const waiting = wait(handlerWait);
    await clock.advance(10_000);
    assertEquals(waiting.ended, "pending");
  },
});

Deno.test({
  name: "HandlerWait leaves no timer behind when the promise settles in time",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    const work = Promise.withResolvers<number>();
    const settled = settle(handlerWait, work.promise);
    handlerWait.limit(1_000);
    work.resolve(1);
    assertEquals(await settled, 1);
    await clock.runUntilIdle();
    assertEquals(clock.now(), 0);
  },
});

Deno.test({
  name: "HandlerWait reports an error and ignores a value that arrives after the deadline",
  permissions: "none",
  async fn() {
    const { clock, handlerWait, late } = setUp();
    const [first, second] = [Promise.withResolvers<number>(), Promise.withResolvers<number>()];
    for (const work of [first, second]) {
      const waiting = wait(handlerWait, work.promise);
      handlerWait.limit(10);
      await clock.advance(10);
      assertEquals(waiting.ended, ["rejected", ABANDONED]);
      handlerWait.renew();
    }
    first.reject("late");
    second.resolve(2);
    await clock.settle();
    assertEquals(late, ["late"]);
  },
});

Deno.test({
  name: "an abandoned HandlerWait that settles late does not affect the next wait",
  permissions: "none",
  async fn() {
    const { clock, handlerWait, late } = setUp();
    const slow = Promise.withResolvers<number>();
    const abandoned = wait(handlerWait, slow.promise);
    handlerWait.limit(10);
    await clock.advance(10);
    assertEquals(abandoned.ended, ["rejected", ABANDONED]);
    handlerWait.renew();
    const next = Promise.withResolvers<number>();
    const waiting = wait(handlerWait, next.promise);
    slow.resolve(1);
    await clock.advance(5);
    assertEquals([handlerWait.busyMs, waiting.ended], [5, "pending"]);
    next.resolve(2);
    await clock.settle();
    assertEquals([waiting.ended, late], [2, []]);
  },
});

Deno.test({
  name: "HandlerWait accepts misbehaving thenables and is idle afterwards",
  permissions: "none",
  async fn() {
    const { clock, handlerWait, late } = setUp();
    const twice = { then: (resolve: (n: number) => void) => (resolve(1), resolve(2)) } as PromiseLike<number>;
    const throwing = {
      then() {
        throw new RangeError("hostile");
      },
    } as unknown as PromiseLike<number>;
    const contrary = {
      then(resolve: (n: number) => void, reject: (error: unknown) => void) {
        resolve(3);
        reject(4);
        throw new RangeError("contrary");
      },
    } as unknown as PromiseLike<number>;
    const covered = Object.assign(Promise.resolve(5), { then: throwing.then });
    assertEquals(await settle(handlerWait, twice), 1);
    await assertRejects(() => settle(handlerWait, throwing), RangeError, "hostile");
    assertEquals(await settle(handlerWait, contrary), 3);
    assertEquals(await settle(handlerWait, covered), 5);
    handlerWait.limit(10);
    await clock.runUntilIdle();
    assertEquals([handlerWait.busyMs, clock.now(), late], [undefined, 0, []]);
  },
});

Deno.test({
  name: "HandlerWait.isOver is true from the deadline until renew()",
  permissions: "none",
  async fn() {
    const { clock, handlerWait } = setUp();
    handlerWait.limit(Infinity);
    assertEquals(handlerWait.isOver, false);
    handlerWait.limit(10);
    await clock.advance(9);
    assertEquals(handlerWait.isOver, false);
    await clock.advance(1);
    assertEquals(handlerWait.isOver, true);
    handlerWait.renew();
    assertEquals(handlerWait.isOver, false);
  },
});
