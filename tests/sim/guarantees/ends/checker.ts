import { type ActorRef, type AddrOf, ask, type MessagesOf, SupervisorStrategy, tell } from "@cinema/cinema";
import { type Entities, entity } from "@cinema/cinema/durable";
import { HEARTBEAT_MS, SILENCE_MS } from "../../../../remote/limits.ts";
import type { Checker, Plan } from "../runner/checker.ts";
import { FAULTS } from "../world/faults.ts";
import { Fleet, FLEET_LAWS } from "../world/fleet.ts";
import type { Run, Workload } from "../world/run.ts";
import type { FleetSetup } from "../world/setup.ts";
import { Depot, DEPOTS, type Orders } from "./depot.ts";
import { Boss, Job, Worker } from "./jobs.ts";
import { type EndsHistory, EXCUSES, LAWS } from "./laws.ts";
import { type Call, draw, type JobPlan, type Step, type StreamPlan } from "./plan.ts";
import { Transfer } from "./transfer.ts";

/** Watches actors and reads streams across processes while faults happen. */
export const ends: Checker<FleetSetup, Step> = {
  name: "ends",
  laws: { ...LAWS, ...FLEET_LAWS },
  lawsOfFaults: ["no notice of the own leave", "a leave's notice follows the replies"],
  excuses: EXCUSES,
  faults: [...FAULTS, "restart depot"],
  seeds: {
    gate: [1, 4, 9, 23, 27, 30, 41, 48, 51, 52, 73, 79, 82, 96],
    faultless: [1],
    slow: 300,
  },
  draw,
  play: (plan, history) => new Scene(plan, history).play(plan.steps),
};

/** A watch of an unknown name can take a minute. */
const REST_MS_MAX = 70_000;

/** An open stream delays a close by a third of its timeout. */
const CLOSE_MS_MAX = 10_000 / 3;

const DEPOTS_BY_KEY = entity<Depot>("depot");

class Scene implements Workload {
  readonly #fleet: Fleet;
  readonly #orders: Orders = { jobs: [], transfers: [] };
  readonly #depots: Map<Run, AddrOf<Depot>> = new Map();

  constructor({ seed, setup }: Plan<FleetSetup, Step>, history: EndsHistory) {
    this.#fleet = new Fleet(seed, setup, history, this);
  }

  async play(steps: readonly Step[]): Promise<void> {
    const fleet = this.#fleet;
    for (const step of steps) {
      if (step.kind === "job") fleet.inProcess(step.at, step.host, (run) => this.#startJob(run, step));
      else if (step.kind === "stream") fleet.inProcess(step.at, step.host, (run) => this.#startTransfer(run, step));
      else if (step.kind === "restart depot") fleet.inProcess(step.at, step.host, (run) => this.#restartDepot(run));
      else fleet.at(step.at, () => fleet.inject(step));
    }
    await fleet.play();
    const orders = () => [...this.#orders.jobs, ...this.#orders.transfers];
    const restsUntil = fleet.sim.now + REST_MS_MAX;
    do await fleet.advance(10_000); while (fleet.sim.now < restsUntil && !orders().every(({ isOver }) => isOver));
    // A close waits for a connection to a process that has died silently, until that connection counts as lost.
    while (fleet.troublesIn(fleet.sim.now - SILENCE_MS - HEARTBEAT_MS, fleet.sim.now).length > 0) {
      await fleet.advance(1_000);
    }
    for (const order of orders()) order.judgeRest();
    const { living, history } = fleet;
    await fleet.close();
    for (const { name, leavesAt, endedAt } of living) {
      history.cover("nothing delays a close");
      if (endedAt - leavesAt > CLOSE_MS_MAX) history.violate("nothing delays a close", `${name} was slow`, name);
    }
  }

  started(run: Run): void {
    const strategy = SupervisorStrategy.restart(Infinity, 1_000);
    const depot = run.system.spawn(() => new Depot(this.#orders, run), { strategy, stopOrder: "together" });
    this.#depots.set(run, depot);
    for (const endpoint of run.server ? [run.node, run.server] : [run.node]) {
      endpoint.expose(Worker, ["work", "ping"]);
      endpoint.expose(Boss, ["result"]);
      endpoint.register(run.host, depot, DEPOTS);
    }
  }

  opened(entities: Entities, run: Run): void {
    entities.hostInMemory(DEPOTS_BY_KEY, () => new Depot(this.#orders, run), { stopOrder: "together" });
  }

  #restartDepot(run: Run): void {
    this.#fleet.history.note("", `The depot of ${run.name} restarts`);
    this.#fleet.history.count("fault restart depot");
    for (const transfer of this.#orders.transfers) transfer.restartedHosts.add(run.host);
    this.#depots.get(run)!.trySend({ type: "fail" });
  }

  async #startJob(run: Run, plan: JobPlan): Promise<void> {
    const depot = depotOf(run, plan);
    if (depot === undefined) return;
    const id = this.#orders.jobs.length;
    const job = new Job(`worker-${id}`, plan, this.#fleet);
    this.#orders.jobs.push(job);
    await job.start(run, () => ask(depot).hire({ id }));
  }

  async #startTransfer(run: Run, plan: StreamPlan): Promise<void> {
    const depot = depotOf(run, plan);
    if (depot === undefined) return;
    const id = this.#orders.transfers.length;
    const transfer = new Transfer(`stream-${id}`, plan, this.#fleet);
    this.#orders.transfers.push(transfer);
    const routes = {
      "download": () => ask(depot).download({ id }),
      "reply stream": () => ask(depot).replyStream({ id }),
      "large reply": () => ask(depot).report({ id }).then(({ cover, stream }) => cover.cancel().then(() => stream)),
      "third node": () => ask(depot).fetch({ id, host: plan.third }),
      "round trip": () => ask(depot).echo({ stream: transfer.source(run) }),
      "upload": () => ask(depot).upload({ id, stream: transfer.source(run) }, { timeout: 20_000 }),
      "told upload": () => tell(depot).upload({ id, stream: transfer.source(run) }),
    };
    const reply = await routes[plan.route]().catch((error) => transfer.note(`is not answered: ${error}`));
    if (reply instanceof ReadableStream) await transfer.read(reply, run);
  }
}

function depotOf(run: Run, { path, to }: Call): ActorRef<MessagesOf<Depot>> | undefined {
  if (run.state !== "up") return undefined;
  // The type of an address by key refuses the uploads, which no plan sends by key.
  if (path === "key") return run.entities!.at(DEPOTS_BY_KEY, to) as never;
  return (path === "name" ? run.cluster : run.clients.get(to))?.remoteAddr(to, DEPOTS);
}
