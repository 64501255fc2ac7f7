// Pipelines whose stages pass messages on in each way that waits for room, with capacities and pauses by chance.

import { assert, assertEquals } from "@std/assert";
import { Actor, type ActorRef, ActorSystem, type Message, type SendResult } from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { forSeeds } from "../../support/seeded.ts";

interface Item extends Message {
  readonly type: "item";
  readonly n: number;
}
type Pass = (msg: Item) => void | Promise<void | SendResult>;

class Stage extends Actor<Item> {
  readonly item: Pass;
  constructor(pass: Pass) {
    super();
    this.item = pass;
  }
}

const WAYS: readonly ((next: ActorRef<Item>) => Pass)[] = [
  (next) => (msg) => next.doSend(msg),
  (next) => async (msg) => void await next.doSend(msg),
  (next) => (msg) => next.trySend(msg) === "sent" ? undefined : next.doSend(msg),
  (next) => (msg) => next.send(msg),
];

Deno.test("a pipeline of actors delivers every message once, in order, buffering no more than its mailboxes", () =>
  forSeeds(40, async (random) => {
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    const arrived: number[] = [];
    let room = 0;
    const spawn = (pass: Pass) => {
      const capacity = 1 + random.below(12);
      room += capacity + 1; // one more is in the handler
      return system.spawn(() => new Stage(pass), { capacity });
    };
    let first = spawn(({ n }) => {
      arrived.push(n);
      return random.below(20) === 0 ? clock.yield() : undefined;
    });
    for (let stages = 1 + random.below(5); stages > 0; stages--) first = spawn(WAYS[random.below(WAYS.length)]!(first));

    const sent = Array.from({ length: 600 }, (_, n) => n);
    for (const n of sent) {
      assertEquals(await first.doSend({ type: "item", n }), "sent");
      assert(n - arrived.length < room, `${n + 1 - arrived.length} are under way, with room for ${room}`);
      // Long enough, and often enough, that stages wait at their streams.
      if (n > 300 && random.below(8) === 0) await clock.settle();
    }
    await clock.settle();
    assertEquals(arrived, sent);
  }));
