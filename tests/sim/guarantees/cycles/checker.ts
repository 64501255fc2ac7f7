import { type ContextOf, MethodActor, type SendResult, tell } from "@cinema/cinema";
import { type Entities, entity } from "@cinema/cinema/durable";
import { protocol } from "@cinema/cinema/remote";
import type { Checker, Plan } from "../runner/checker.ts";
import type { Dice } from "../runner/dice.ts";
import type { History } from "../runner/history.ts";
import type { Fault } from "../world/faults.ts";
import { Fleet, FLEET_LAWS } from "../world/fleet.ts";
import type { Run, Workload } from "../world/run.ts";
import type { FleetSetup } from "../world/setup.ts";

const LAWS = {
  "a cycle of tells moves": "Below the ceiling, every token gets to the end of its way around a ring of actors.",
  "an awaited tell is not refused": "With default bounds, every tell of a loop or of a burst is sent.",
} as const;

/** One actor of the ring, and how its predecessor addresses it. The host of a key is not chosen. */
interface Station {
  readonly host: string;
  readonly path: "name" | "key";
  readonly capacity: number;
  readonly workMs: number;
}

interface Setup extends FleetSetup {
  readonly ring: readonly Station[];
}

/** Tokens that each pass `hops` stations. A handler of the station `from` sends them, or code outside of any actor. */
interface Load {
  readonly at: number;
  readonly host: string;
  readonly from: number;
  readonly isFromHandler: boolean;
  readonly isBurst: boolean;
  readonly count: number;
  readonly hops: number;
}

type Step = Load | Fault;

const HOSTS = ["a", "b", "c"];

/** How long no token may move before the ring counts as stuck. */
const STUCK_MS = 20_000;

/** Sends tokens around a ring of actors on several nodes, each of which awaits its tell to the next. */
export const cycles: Checker<Setup, Step> = {
  name: "cycles",
  laws: { ...LAWS, ...FLEET_LAWS },
  excuses: {},
  faults: ["stall"],
  seeds: { gate: [1], faultless: [2], slow: 100 },
  draw,
  play: (plan, history) => new Scene(plan, history).play(plan.steps),
};

function draw(dice: Dice, seed: number): { setup: Setup; steps: Step[] } {
  const ring = dice.times(1 + dice.below(4), (): Station => ({
    host: dice.pick(HOSTS),
    path: dice.pick(["name", "key"]),
    capacity: dice.pick([1, 4, 256]),
    workMs: dice.pick([0, 0, 1]),
  }));
  const loads = dice.times(1 + dice.below(3), (index): Load => ({
    at: 8_000 + dice.pick([0, 20, 500]),
    host: dice.pick(HOSTS),
    from: dice.below(ring.length),
    isFromHandler: dice.chance(0.6),
    isBurst: dice.chance(0.4),
    count: dice.pick([50, 700]),
    hops: 1 + dice.below(ring.length + 1),
    // A dense plan has a burst above the bound of waiting senders.
    ...seed % 10 === 0 && index === 0 && { isFromHandler: false, isBurst: true, count: 11_000, hops: 1 },
  }));
  const stall: Fault = { kind: "stall", at: 8_000 + dice.below(600), host: "a", peer: "b", which: 0, ms: 400 };
  const setup: Setup = { hosts: HOSTS, delayMs: dice.pick([1, 5]), entities: "without store", hasServers: false, ring };
  return { setup, steps: [...loads, stall] };
}

class Relay extends MethodActor {
  readonly #scene: Scene;
  readonly #run: Run;
  readonly #index: number;

  constructor(scene: Scene, run: Run, index: number) {
    super();
    this.#scene = scene;
    this.#run = run;
    this.#index = index;
  }

  async load(load: Load): Promise<void> {
    await this.#scene.sendTokens(this.#run, load);
  }

  async pass({ hops }: { hops: number }, ctx: ContextOf<Relay>): Promise<void> {
    const { workMs } = this.#scene.ring[this.#index]!;
    if (workMs > 0) await ctx.sleep(workMs);
    this.#scene.handled++;
    if (hops > 1) await this.#scene.pass(this.#run, this.#index + 1, hops - 1);
  }
}

const RELAYING = protocol(Relay, ["load", "pass"]);

function kindOf(index: number) {
  return entity<Relay>(`relay${index}`);
}

class Scene implements Workload {
  readonly ring: readonly Station[];
  handled = 0;
  readonly #history: History<keyof typeof LAWS, never>;
  readonly #fleet: Fleet;
  #expected = 0;

  constructor({ seed, setup }: Plan<Setup, Step>, history: History) {
    this.ring = setup.ring;
    this.#history = history;
    this.#fleet = new Fleet(seed, setup, history, this);
  }

  async play(steps: readonly Step[]): Promise<void> {
    const fleet = this.#fleet;
    for (const step of steps) {
      if ("hops" in step) fleet.inProcess(step.at, step.host, (run) => this.#begin(run, step));
      else fleet.at(step.at, () => fleet.inject(step));
    }
    await fleet.play();
    // The last load begins when the plan ends.
    await fleet.advance(1);
    for (let before = -1; this.handled > before && this.handled < this.#expected;) {
      before = this.handled;
      await fleet.advance(STUCK_MS);
    }
    this.#history.cover("a cycle of tells moves", "an awaited tell is not refused");
    if (this.handled !== this.#expected) {
      this.#history.violate("a cycle of tells moves", `${this.handled} of ${this.#expected} hops were made`);
    }
    await fleet.close();
  }

  started(run: Run): void {
    for (const [index, { host, path, capacity }] of this.ring.entries()) {
      if (path !== "name" || host !== run.host) continue;
      run.node.register(`relay${index}`, run.system.spawn(() => new Relay(this, run, index), { capacity }), RELAYING);
    }
  }

  opened(entities: Entities, run: Run): void {
    for (const [index, { path, capacity }] of this.ring.entries()) {
      if (path === "key") entities.hostInMemory(kindOf(index), () => new Relay(this, run, index), { capacity });
    }
  }

  async sendTokens(run: Run, { from, isBurst, count, hops }: Load): Promise<void> {
    const send = () => this.pass(run, from + 1, hops);
    if (isBurst) await Promise.all(Array.from({ length: count }, send));
    else for (let n = 0; n < count; n++) await send();
  }

  async pass(run: Run, to: number, hops: number): Promise<void> {
    this.#judge(await this.#relay(run, to % this.ring.length).pass({ hops }));
  }

  async #begin(run: Run, load: Load): Promise<void> {
    this.#expected += load.count * load.hops;
    if (load.isFromHandler) this.#judge(await this.#relay(run, load.from).load(load));
    else await this.sendTokens(run, load);
  }

  #judge(result: SendResult): void {
    if (result !== "sent") this.#history.violate("an awaited tell is not refused", `A tell was "${result}"`);
  }

  #relay(run: Run, index: number) {
    return this.ring[index]!.path === "key"
      ? tell(run.entities!.at(kindOf(index), "one"))
      : tell(run.cluster.remoteAddr(`relay${index}`, RELAYING));
  }
}
