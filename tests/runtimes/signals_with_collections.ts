// Runs the tests of `ctx.signal`, of timeouts and of the signals of asks with garbage collections between their steps.
// A runtime holds some signals only weakly, so a listener can get lost in a busy process, but not in a short test.

import { ManualClock } from "../../src/testing/manual_clock.ts";
import { collect, collectLater } from "../support/garbage.ts";
import "../src/actor/addr_test.ts";
import "../src/actor/errors/ask_timeout_error_test.ts";
import "../src/actor/clean_stop_test.ts";
import "../src/actor/delivery_guarantees_test.ts";
import "../src/actor/handler_timeout_test.ts";
import "../src/actor/idle_timeout_test.ts";
import "../src/base/waiting/abort_listeners_test.ts";
import "../src/actor/late_reply_test.ts";
import "../src/actor/runtime/reply_stream_test.ts";
import "../src/actor/signal_listeners_test.ts";
import "../src/actor/timers_test.ts";

/** A test with thousands of steps would take minutes, so only its first ones get a collection. */
const COLLECTIONS_MAX = 15;

// In virtual time, a step ends when the clock has settled, which it also does after each timer.
const { settle } = ManualClock.prototype;
const collections = new WeakMap<ManualClock, number>();
ManualClock.prototype.settle = async function (): Promise<void> {
  await settle.call(this);
  const count = collections.get(this) ?? 0;
  collections.set(this, count + 1);
  if (count < COLLECTIONS_MAX) await collectLater();
};

// Tests in real time get their collections from a timer. An interval could leave them no time between two collections.
const timer = setTimeout(() => {
  collect();
  timer.refresh();
}, 200).unref();
