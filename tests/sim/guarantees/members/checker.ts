import { MethodActor } from "@cinema/cinema";
import type { Checker, Plan } from "../runner/checker.ts";
import { type Fault, FAULTS } from "../world/faults.ts";
import { Fleet, FLEET_LAWS } from "../world/fleet.ts";
import type { Run, Workload } from "../world/run.ts";
import type { FleetSetup } from "../world/setup.ts";
import { EXCUSES, judgeDetection, judgeEvents, judgeTraffic, LAWS, type MembersHistory } from "./laws.ts";
import { Names } from "./names.ts";
import { type Backlog, draw, type Step } from "./plan.ts";

/** Checks members and names on whole nodes, with their connections, while nodes compute, leave, die and return. */
export const members: Checker<FleetSetup, Step> = {
  name: "members",
  laws: { ...LAWS, ...FLEET_LAWS },
  excuses: EXCUSES,
  faults: [...FAULTS, "backlog"],
  lawsOfFaults: ["the dead are declared down"],
  seeds: {
    gate: [
      39,
      5000,
      5002,
      5005,
      5022,
      5032,
      5037,
      5051,
      5078,
      5081,
      5096,
      5108,
      5110,
      5123,
      5132,
      5137,
      5147,
      6018,
      6033,
    ],
    faultless: [1],
    slow: 300,
    found: {
      2254: "A busy node is declared down when a firewall drops its connections",
      5033: "A joining node reports a restarted one as down just after that one is up",
    },
  },
  draw,
  play: (plan, history) => new Scene(plan, history).play(),
};

/** How long the names may take to spread once the nodes agree on the members. */
const SPREAD_MS = 15_000;

class Cruncher extends MethodActor {
  run({ compute }: { compute: () => void }): void {
    compute();
  }
}

class Scene implements Workload {
  readonly #steps: readonly Step[];
  readonly #history: MembersHistory;
  readonly #fleet: Fleet;
  readonly #names: Names;
  readonly #lastChecks: Map<Run, () => void> = new Map();

  constructor({ seed, setup, steps }: Plan<FleetSetup, Step>, history: MembersHistory) {
    this.#steps = steps;
    this.#history = history;
    this.#fleet = new Fleet(seed, setup, history, this);
    this.#names = new Names(history);
  }

  async play(): Promise<void> {
    const fleet = this.#fleet;
    for (const step of this.#steps) {
      if (isFault(step)) fleet.at(step.at, () => fleet.inject(step));
      else fleet.inProcess(step.at, step.host, (run) => run.state === "up" && this.#act(run, step));
    }
    await fleet.play();
    await fleet.advance(SPREAD_MS);
    const hit = fleet.troubles.filter(({ kind }) => ["kill", "pause", "partition", "forget"].includes(kind));
    const isHealthy = ({ host }: Run) => !hit.some(({ hosts }) => hosts.includes(host));
    if (fleet.living.some(isHealthy)) this.#history.cover("a healthy node is not down");
    for (const run of fleet.living) this.#lastChecks.get(run)!();
    await this.#names.judge(fleet);
    await fleet.close();
  }

  started(run: Run): void {
    this.#lastChecks.set(run, judgeEvents(this.#fleet, this.#history, run));
  }

  look(): void {
    judgeTraffic(this.#fleet, this.#history);
    judgeDetection(this.#fleet, this.#history);
  }

  #act(run: Run, step: Exclude<Step, Fault>): void {
    if (step.kind === "backlog") return this.#startBacklog(run, step);
    if (step.kind === "crowd") return this.#names.setCrowd(run, step);
    if (step.kind !== "forget members") return this.#names.play(run, step);
    for (const { id, status } of run.node.members) if (status === "down" || status === "left") run.node.forget(id);
  }

  #startBacklog(run: Run, backlog: Backlog): void {
    const { sim } = this.#fleet;
    const { ms, count } = backlog;
    this.#history.note("", JSON.stringify(backlog));
    this.#history.count("fault backlog");
    const cruncher = run.system.spawn(() => new Cruncher());
    const compute = () => sim.compute(run.host, ms);
    for (let left = count; left > 0; left--) cruncher.trySend({ type: "run", compute });
    // An earlier backlog of the host delays this one.
    const earlier = this.#fleet.troublesIn(sim.now, sim.now, [run.host]).filter(({ kind }) => kind === "block");
    const waitMs = Math.max(0, ...earlier.map(({ to }) => to - sim.now));
    this.#fleet.trouble("block", [run.host], waitMs + count * ms);
  }
}

function isFault(step: Step): step is Fault {
  return FAULTS.some((kind) => kind === step.kind);
}
