// An open-loop load generator, and assertions about load shedding.

import { assert, assertEquals } from "@std/assert";
import { ask, MailboxFullError, type MessageError, type MessagesOf, type Methods } from "../../../../../mod.ts";
import type { Entities } from "../../../../../src/durable/mod.ts";
import type { ManualClock } from "../../../../../src/testing/spi.ts";
import { type Worker, Workers } from "../../workers.ts";

export const worker = (entities: Entities, key: unknown = "one"): Methods<MessagesOf<Worker>> =>
  ask(entities.at(Workers, `${key}`));

export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "ok", (error: MessageError) => error instanceof MailboxFullError ? "refused" : error.outcome);
}

/** Makes `rate` calls per second without awaiting them. The returned outcomes are filled in as the calls settle. */
export async function offer(
  clock: ManualClock,
  { rate, seconds }: { rate: number; seconds: number },
  call: (id: number) => Promise<unknown>,
): Promise<string[]> {
  const outcomes: string[] = [];
  for (let tenth = 1; tenth <= 10 * seconds; tenth++) {
    while (outcomes.length < rate * tenth / 10) {
      const id = outcomes.push("open") - 1;
      outcomeOf(call(id)).then((outcome) => outcomes[id] = outcome);
    }
    await clock.advance(100);
  }
  return outcomes;
}

export const countOf = (outcomes: string[], wanted: string): number =>
  outcomes.filter((outcome) => outcome === wanted).length;

export function assertShed(outcomes: string[], begun: number[], last: { calls: number; capacity: number }): void {
  const answered = countOf(outcomes.slice(-last.calls), "ok");
  assert(answered >= 0.8 * last.capacity, `${answered} of a possible ${last.capacity}`);
  assert(outcomes.includes("refused"));
  assertEquals(begun.filter((id) => ["refused", "not-delivered"].includes(outcomes[id]!)), []);
}
