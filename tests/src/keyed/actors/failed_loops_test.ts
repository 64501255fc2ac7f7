// Whether an actor by key is replaced when the last timer of its `started` hook fails.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/entities/keyed/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

class Seat extends MethodActor {
  #bids = 0;
  override started(ctx: ContextOf<Seat>): void {
    ctx.runLater(1_000, { type: "close" });
  }
  bid(): number {
    return ++this.#bids;
  }
  close(): void {
    if (this.#bids > 0) throw new Error("The mail server is down");
  }
}
const Seats = entity<Seat>("seat");
const handover = () => 0;

const CASES = [
  ["replaces a key without handover", {}, 1],
  ["keeps a key with handover", { handover }, 2],
  ["replaces a singleton with handover", { handover, always: ["a"] }, 1],
] as const;

for (const [name, options, bids] of CASES) {
  test(`a failed timer of started ${name}`, async () => {
    using _log = recordLog();
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, {});
    entities.hostInMemory(Seats, (_key, _state?: number) => new Seat(), options);
    const seat = ask(entities.at(Seats, "a"));
    await seat.bid();
    await clock.advance(60_000);
    assertEquals(await seat.bid(), bids);
  });
}
