// Sends a random mixture of floods, bursts and cycles to stuck and slow actors, some of them remote, and prints what
// has become of the tells. The argument is the seed.

import { ActorSystem, type AddrOf, type ContextOf, MethodActor, setLogger, tell } from "../../../../mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../../remote/mod.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { Dice } from "../../../sim/guarantees/runner/dice.ts";

const dice = new Dice(Number(Deno.args[0]));
const clock = new ManualClock();
const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
const counts = { told: 0, sent: 0, full: 0, handled: 0 };
const outage = Promise.withResolvers<void>();

class Station extends MethodActor {
  readonly #isStuck: boolean;
  constructor(isStuck: boolean) {
    super();
    this.#isStuck = isStuck;
  }
  async take(_: { row: number[] }, ctx: ContextOf<Station>): Promise<void> {
    if (this.#isStuck) await outage.promise;
    if (++counts.handled % 1_000 === 0) await ctx.sleep(50);
  }
  async run({ work }: { work: () => unknown }): Promise<void> {
    await work();
  }
}
const Taking = protocol(Station, ["take"]);

setLogger(() => {});
const system = new ActorSystem({ clock });
const spawn = (isStuck = false) => system.spawn(() => new Station(isStuck));
const transport = new MemoryNetwork();
const server = await RemoteServer.bind("server:1", { transport, clock });
server.register("stuck", spawn(true), Taking);
const remote = (await RemoteClient.connect("server:1", { transport, clock })).remoteAddr("stuck", Taking);
const receivers = [remote as unknown as AddrOf<Station>, spawn(), ...dice.times(6, () => spawn(true))];

function count(result: string): void {
  if (result === "sent" || result === "full") counts[result]++;
}

function send(to: AddrOf<Station>, length = 0): Promise<void> {
  counts.told++;
  return tell(to).take({ row: Array(length).fill(0) }).then(count);
}

async function flood(step: () => unknown): Promise<void> {
  for (let tick = 0; tick < 12; tick++) {
    for (let n = 0; n < 2_000; n++) step();
    await sleep(250);
  }
}

async function loop(to: AddrOf<Station>, length: number): Promise<void> {
  for (let n = 0; n < length; n++) await send(to);
}

const loads: ((to: AddrOf<Station>) => unknown)[] = [
  function burst(to) {
    const rowLength = dice.pick([0, 100]);
    for (let left = dice.pick([15_000, 60_000]); left > 0; left--) send(to, rowLength);
  },
  function broadcast() {
    for (let n = 0; n < 30_000; n++) for (const to of receivers) send(to, 20);
  },
  function floodFromOutside(to) {
    flood(() => send(to));
  },
  function floodThroughActor(to) {
    const router = spawn();
    flood(() => tell(router).run({ work: () => void send(to) }));
  },
  function cycle() {
    const ring = dice.times(1 + dice.below(3), () => spawn());
    for (const [n, at] of ring.entries()) tell(at).run({ work: () => loop(ring[(n + 1) % ring.length]!, 4_000) });
  },
];

for (const load of [...loads, ...dice.times(3, () => dice.pick(loads))]) {
  clock.schedule(dice.below(4_000), () => load(dice.pick(receivers)));
}
await clock.advance(8_000);
outage.resolve();
await clock.advance(60_000);
const { told, sent, full, handled } = counts;
console.log(JSON.stringify({ withoutResult: told - sent - full, lost: sent - handled, hasRefused: full > 0 }));
Deno.exit(0);
