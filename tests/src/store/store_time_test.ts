import { assertEquals } from "@std/assert";
import { ActorSystem, type Clock } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { storeTime } from "../../../src/store/store_time.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { add, Plain, PlainAccount } from "../durable/accounts.ts";

const HOUR = 3_600_000;

/** A machine whose clock passes for a real one, and whose wall clock can be moved against it. */
class Machine implements Disposable {
  readonly manual = new ManualClock();
  readonly clock: Clock = {
    tickMs: 5,
    now: () => this.manual.now(),
    schedule: (ms, callback) => this.manual.schedule(ms, callback),
    yield: () => this.manual.yield(),
  };
  wallAhead = 1e12;
  readonly #dateNow = Date.now;

  constructor() {
    Date.now = () => this.wallAhead + this.manual.now();
  }

  [Symbol.dispose](): void {
    Date.now = this.#dateNow;
  }
}

Deno.test("the store's time follows the wall clock forward, and runs on when that is set back", async () => {
  using machine = new Machine();
  const now = storeTime(machine.clock);
  assertEquals(now(), 1e12);
  machine.wallAhead += HOUR;
  assertEquals(now(), 1e12 + HOUR);
  machine.wallAhead -= 2 * HOUR;
  await machine.manual.advance(10);
  assertEquals(now(), 1e12 + HOUR + 10);
});

Deno.test("a timer that became due during a suspend goes off within seconds, without a message", async () => {
  using machine = new Machine();
  await using system = new ActorSystem({ clock: machine.clock });
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Plain, () => new PlainAccount());
  await entities.at(Plain, "ada").send({ type: "later", ms: HOUR, n: 1 });
  await machine.manual.advance(1_000);
  machine.wallAhead += 8 * HOUR;
  await machine.manual.advance(5_000);
  assertEquals(await Array.fromAsync(entities.keys(Plain)), ["ada"]);
  assertEquals(await entities.at(Plain, "ada").send(add(0)), 1);
});
