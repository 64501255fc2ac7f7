import { assertEquals, assertGreater } from "@std/assert";
import { ActiveTime } from "../../../cluster/membership/active_time.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { test } from "../../support/pure.ts";

/** A time that starts when the clock says 1,000, with a lag of 250 ms, and what it has noticed. */
function make(): { time: ActiveTime; fired: string[]; lost: number[]; at(outside: number): void } {
  const fired: string[] = [];
  const lost: number[] = [];
  const time = new ActiveTime(1_000, 250, (ms) => lost.push(ms));
  const at = (outside: number) => {
    time.pass(outside);
    time.run();
  };
  return { time, fired, lost, at };
}

test("ActiveTime runs timers when due, and ties in scheduling order", () => {
  const { time, fired, at } = make();
  for (const [name, ms] of [["late", 200], ["a", 100], ["b", 100]] as const) {
    time.schedule(ms, () => fired.push(`${name} ${time.now}`));
  }
  at(1_099);
  assertEquals(fired, []);
  at(1_100);
  assertEquals(fired, ["a 100", "b 100"]);
  at(1_200);
  assertEquals(fired, ["a 100", "b 100", "late 200"]);
});

test("ActiveTime.nextAt is the next due time on the external clock, or Infinity without timers", () => {
  const { time, at } = make();
  assertEquals(time.nextAt, Infinity);
  const soon = time.schedule(100, () => {});
  time.schedule(300, () => {});
  assertEquals(time.nextAt, 1_100);
  soon.cancel();
  assertEquals(time.nextAt, 1_300);
  at(1_050);
  assertEquals(time.nextAt, 1_300);
});

test("ActiveTime skips a timer that is cancelled by another due at the same time", () => {
  const { time, fired, at } = make();
  time.schedule(100, () => other.cancel());
  const other = time.schedule(100, () => fired.push("other"));
  at(1_100);
  assertEquals(fired, []);
});

test("ActiveTime runs a zero-delay timer set by another timer in the same pass", () => {
  const { time, fired, at } = make();
  time.schedule(100, () => time.schedule(0, () => fired.push("second")));
  at(1_100);
  assertEquals(fired, ["second"]);
});

test("ActiveTime counts a slightly late wake-up in full", () => {
  const { time, lost, at } = make();
  time.schedule(100, () => {});
  at(1_350);
  assertEquals([time.now, lost], [350, []]);
});

test("ActiveTime does not treat a long wait for a timer as lag", () => {
  const { time, lost, at } = make();
  time.schedule(60_000, () => {});
  at(61_000);
  assertEquals([time.now, lost], [60_000, []]);
});

test("ActiveTime caps a very late wake-up at the lag limit and reports the rest as lost", () => {
  const { time, lost, at } = make();
  time.schedule(100, () => {});
  at(61_000);
  assertEquals([time.now, lost], [250, [59_750]]);
});

test("ActiveTime does not fire distant timers when the clock jumps an hour ahead", () => {
  const { time, fired, at } = make();
  for (const ms of [500, 1_000, 30_000]) time.schedule(ms, () => fired.push(String(ms)));
  at(1_000 + 3_600_000);
  assertEquals(fired, []);
  assertEquals(time.nextAt, 1_000 + 3_600_000 + 250);
});

test("ActiveTime stays monotonic when the clock jumps back", () => {
  const { time, fired, lost, at } = make();
  time.schedule(100, () => fired.push("timer"));
  at(1_050);
  at(-5_000);
  assertEquals([time.now, time.nextAt, fired, lost], [50, -4_950, [], []]);
  at(-4_951);
  assertEquals(fired, []);
  at(-4_950);
  assertEquals([fired, lost], [["timer"], []]);
});

test("ActiveTime briefly defers overdue timers after a stall, so that pending packets are read first", () => {
  const { time, fired, at } = make();
  time.schedule(100, () => fired.push("overdue"));
  time.schedule(120, () => fired.push("second"));
  at(61_000);
  assertEquals(fired, []);
  assertGreater(time.nextAt, 61_000);
  at(time.nextAt);
  assertEquals(fired, ["overdue", "second"]);
});

test("a ActiveTime timer set after a stall does not wait for the deferred timers", () => {
  const { time, fired, at } = make();
  time.schedule(100, () => fired.push("overdue"));
  at(61_000);
  time.schedule(10, () => fired.push("new"));
  at(61_010);
  assertEquals(fired, ["new"]);
});

test("a cancelled ActiveTime timer stays cancelled after a stall", () => {
  const { time, fired, at } = make();
  const timer = time.schedule(100, () => fired.push("overdue"));
  timer.cancel();
  time.schedule(110, () => fired.push("next"));
  at(61_000);
  at(time.nextAt);
  assertEquals(fired, ["next"]);
});

test("ActiveTime eventually fires a timer even if every wake-up is late", () => {
  const { time, fired, at } = make();
  time.schedule(2_000, () => fired.push("timer"));
  let wakes = 0;
  for (; fired.length === 0 && wakes < 100; wakes++) at(time.nextAt + 5_000);
  assertEquals(fired, ["timer"]);
});

test("a ActiveTime timer is due exactly at nextAt, despite floating-point rounding", () => {
  const random = new SeededRandom(1);
  for (let round = 0; round < 1_000; round++) {
    const time = new ActiveTime(random.next() * 1e6, 250, () => {});
    let fired = 0;
    for (let i = 0; i < 20; i++) time.schedule(random.next() * 1_000, () => fired++);
    for (let wakes = 1; wakes <= 20; wakes++) {
      time.pass(time.nextAt);
      time.run();
      assertEquals(fired, wakes, `round ${round}`);
    }
  }
});
