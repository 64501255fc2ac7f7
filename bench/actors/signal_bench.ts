/**
 * Thousands of sends that are under way with one `AbortSignal`, beside the same without a signal.
 *
 * @module
 */

import { Actor, ActorSystem, type Message, type SendOptions } from "@cinema/cinema";
import { compare, expectHandled, times } from "../support/compare.ts";

const SENDS = times(40_000);

interface Count extends Message<number> {
  readonly type: "count";
}

class Counter extends Actor<Count> {
  #count = 0;
  count(): number {
    return this.#count++;
  }
}

async function sendAll(how: "send" | "doSend", options: SendOptions): Promise<void> {
  await using system = new ActorSystem();
  const counter = system.spawn(() => new Counter(), { maxWaiting: Infinity });
  const msg: Count = { type: "count" };
  const send = () => how === "send" ? counter.send(msg, options) : counter.doSend(msg, options);
  await Promise.all(Array.from({ length: SENDS }, send));
  expectHandled(await counter.send(msg), SENDS);
}

for (const how of ["send", "doSend"] as const) {
  compare({
    name: `signal: ${SENDS} calls of ${how} share one (floor: without a signal)`,
    operations: SENDS,
    unit: `calls of ${how}`,
    floor: () => sendAll(how, {}),
    cinema: () => sendAll(how, { signal: new AbortController().signal }),
  });
}
