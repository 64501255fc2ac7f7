// Incidents that last for hours, on replicas in virtual time whose metrics are scraped once a minute.

import { ClusterNode } from "../../../cluster/mod.ts";
import { observer } from "../../../src/observer/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask } from "../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../src/durable/mod.ts";
import { interceptedStore } from "../../../src/testing/intercepted_store.ts";
import { get } from "../../support/observer.ts";
import { recordLog } from "../../support/recorded_log.ts";

export const MINUTE = 60_000;
const DEPLOYED_AT = 100;
export const MENDED_AT = 180;
export const DAY_MINUTES = 195;

const Jobs = workflow<{ backoffMs?: number; failures?: number }, void>("job");
const Extras = workflow("extra", (_: void, { sleep }) => sleep(1_000 * MINUTE));
const Probes = entity<Probe>("probe");

class Notes {
  noted(): void {}
}

class Probe extends DurableMethodActor<Notes> {
  readonly #check: () => void;
  constructor(check: () => void) {
    super(new Notes());
    this.#check = check;
  }
  note(): void {
    this.persist({ type: "noted" });
  }
  plan(_: object, ctx: DurableContextOf<Probe>): void {
    ctx.runLater(1_000, { type: "run" });
  }
  pass(_: object, ctx: DurableContextOf<Probe>): void {
    ctx.tell(Probes, "other", { type: "run" });
  }
  run(): void {
    this.#check();
  }
  order(_: object, ctx: DurableContextOf<Probe>): void {
    ctx.start(Extras, "a", undefined);
  }
}

/** Replicas whose code fails until `mend` is called. */
export class Fleet {
  readonly sim: Simulation = new Simulation({ seed: 1 });
  isFull = false;
  outage: { heal(): void } | undefined;
  readonly #store = new MemoryStore({ shards: 2 });
  readonly #replicas: { id: string; entities: Entities; node: ClusterNode; page: ReturnType<typeof observer> }[] = [];
  #isMended = false;

  /** The entities of the oldest replica. */
  get entities(): Entities {
    return this.#replicas[0]!.entities;
  }

  start(id: string): Promise<void> {
    const check = () => {
      if (!this.#isMended) throw new Error("Broken");
    };
    return this.sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join([this.#replicas[0]?.node.addr ?? process.addr]);
      const store = interceptedStore(process.reach(this.#store), {
        commit: (commit) => this.isFull ? Promise.resolve({ kind: "failed", error: new Error("Full") }) : commit(),
      });
      const entities = await Entities.open(new ActorSystem(process), { store, node });
      entities.host(
        Jobs,
        ({ backoffMs, failures = Infinity }, { step }) =>
          step(
            "work",
            ({ attempt }) => attempt > failures ? undefined : check(),
            backoffMs ? { backoff: () => backoffMs } : {},
          ),
      );
      entities.host(Probes, () => new Probe(check));
      entities.project("mirror", Probes, Notes, check);
      this.#replicas.push({ id, entities, node, page: observer(entities.system, { cluster: node, history: false }) });
    });
  }

  /** Starts a replica, and closes the oldest one. */
  async replace(id: string): Promise<void> {
    await this.start(id);
    const { entities, node, page } = this.#replicas.shift()!;
    page[Symbol.dispose]();
    await this.sim.run(entities.close().then(() => node.leave()));
  }

  async mend(): Promise<void> {
    [this.#isMended, this.isFull] = [true, false];
    this.outage?.heal();
    this.entities.host(Extras);
    await this.sim.advance(15_000);
    await this.sim.run(ask(this.entities.at(Probes, "a")).note());
  }

  /** The series of all replicas, with the label `instance` first. */
  async scrape(): Promise<Map<string, number>> {
    const samples = new Map<string, number>();
    for (const { id, page } of this.#replicas) {
      const text = await this.sim.run(get(page, "/metrics").then((response) => response.text()));
      for (const [, name, labels = "", value] of text.matchAll(/^(cinema_\w+)(?:\{(\S+)\})? (\S+)$/gm)) {
        samples.set(`${name}{instance="${id}",${labels}}`, Number(value));
      }
    }
    return samples;
  }
}

export interface BadDay {
  readonly alerts: string[];
  begin?(fleet: Fleet): unknown;
  eachMinute?(fleet: Fleet, minute: number): Promise<unknown>;
}

const probe = ({ entities }: Fleet) => ask(entities.at(Probes, "a"));

export const BAD_DAYS: Record<string, BadDay> = {
  "the database is down": {
    alerts: ["StoreSilent"],
    begin: (fleet) => fleet.outage = fleet.sim.partition(["a", "b"], ["store"]),
  },
  "the disk is full": {
    alerts: ["StoreUnwritable"],
    begin: (fleet) => (fleet.isFull = true, Promise.allSettled([probe(fleet).note()])),
  },
  "a job fails every attempt": {
    alerts: ["JobsKeepFailing"],
    begin: ({ entities }) => entities.at(Jobs, "a").start({}),
  },
  "a job fails with long back-offs": {
    alerts: ["JobsKeepFailing"],
    begin: ({ entities }) => entities.at(Jobs, "a").start({ backoffMs: 61 * MINUTE }),
  },
  "a failing run makes its schedule skip": {
    alerts: ["JobsKeepFailing"],
    begin: ({ entities }) => entities.schedule(Jobs, "often").set({ cron: "* * * * *", input: {} }),
  },
  "a projection is stuck": { alerts: ["ProjectionBehind"], begin: (fleet) => probe(fleet).note() },
  "a timer keeps throwing": { alerts: ["DeliveriesKeepFailing"], begin: (fleet) => probe(fleet).plan() },
  "a tell keeps throwing": { alerts: ["DeliveriesKeepFailing"], begin: (fleet) => probe(fleet).pass() },
  "a start waits for a kind that nobody hosts": { alerts: ["KindUnserved"], begin: (fleet) => probe(fleet).order() },
  "the last host of a kind has left": {
    alerts: ["KindUnserved"],
    async begin(fleet) {
      fleet.entities.host(Extras);
      await fleet.entities.at(Extras, "a").start();
    },
    eachMinute: (fleet, minute) => minute === 0 ? fleet.replace("e") : Promise.resolve(),
  },
  "some job is always failing, but each succeeds at its fifth attempt": {
    alerts: [],
    eachMinute: ({ sim, entities }, minute) =>
      sim.run(entities.at(Jobs, `${minute}`).start({ failures: 4, backoffMs: 50_000 })),
  },
};

/** The scrapes of two replicas in each minute. If the store works, both are replaced in the middle of the day. */
export async function scrapeDay(day: BadDay): Promise<Map<string, number>[]> {
  using _log = recordLog();
  const fleet = new Fleet();
  const { sim } = fleet;
  for (const id of "ab") await fleet.start(id);
  await sim.advance(10_000);
  await sim.run(Promise.resolve(day.begin?.(fleet)));
  const [scrapes, begunAt] = [[] as Map<string, number>[], sim.now];
  for (let minute = 0; minute <= DAY_MINUTES; minute++) {
    scrapes.push(await fleet.scrape());
    await day.eachMinute?.(fleet, minute);
    if (minute === DEPLOYED_AT && !fleet.outage && !fleet.isFull) { for (const id of "cd") await fleet.replace(id); }
    if (minute === MENDED_AT) await fleet.mend();
    await sim.advance(begunAt + (minute + 1) * MINUTE - sim.now);
  }
  return scrapes;
}
