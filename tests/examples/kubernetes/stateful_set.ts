// A StatefulSet of three pods in virtual time. The cluster's DNS has two replicas, and each caches an answer for 30 s.

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/durable";
import type { Transport } from "@cinema/cinema/remote";
import { SeededRandom, type SimulatedProcess, Simulation } from "@cinema/cinema/testing";
import { keepQuorum, QUORUM_TUNING, startVoter } from "../../../examples/sharding/quorum.ts";
import { inProcess } from "../../../remote/transport/transport.ts";

const DNS_CACHE_MS = 30_000;
const PRE_STOP_MS = 5_000;
const GRACE_MS = 35_000;
const PROBE_PERIOD_MS = 10_000;
/** How long a replacement takes to start. After a drain, another machine first has to pull the image. */
const START_MS = { update: 3_000, drain: 10_000 };

interface Pod {
  readonly name: string;
  readonly ip: string;
  /** Set while the pod is ready. */
  entities?: Entities | undefined;
  stop?: () => Promise<void>;
}

/** What the manifest and the program of the pods decide. */
export interface Settings {
  readonly seed: number;
  /** Whether a pod advertises its address, and not its DNS name. */
  readonly advertisesIp: boolean;
  /** Whether a disruption budget lets only one pod be evicted at a time. */
  readonly hasBudget: boolean;
  readonly quorum?: number;
  readonly host: (entities: Entities) => void;
}

export class StatefulSet {
  readonly sim: Simulation;
  /** The pods whose containers have ended by themselves. */
  readonly exits: string[] = [];
  readonly #settings: Settings;
  readonly #random: SeededRandom;
  readonly #pods = new Map<string, Pod>();
  readonly #starting: Pod[] = [];
  readonly #records = new Map<string, string>();
  readonly #caches = new Map<string, { ip: string | undefined; until: number }>();
  #kubelet!: SimulatedProcess;
  #addresses = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.sim = new Simulation({ seed: settings.seed });
    this.#random = new SeededRandom(settings.seed);
  }

  /** The entities of the pods that are ready. */
  get ready(): Entities[] {
    return [...this.#pods.values()].flatMap(({ entities }) => entities ?? []);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#kubelet.clock.schedule(ms, resolve));
  }

  /** Creates the pods, and waits until they are ready. */
  async apply(): Promise<void> {
    this.#kubelet = await this.sim.start("kubelet", (process) => process);
    await this.run(Promise.all(["shop-0", "shop-1", "shop-2"].map((name) => this.#create(name))));
  }

  /** Advances time until the work is done. Containers start here, because `sim.start` moves time itself. */
  async run<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    Promise.allSettled([work]).then(() => isOver = true);
    while (!isOver) {
      for (const pod of this.#starting.splice(0)) this.#serve(pod, await this.sim.start(pod.ip, (process) => process));
      await this.sim.until(() => isOver || this.#starting.length > 0, 600_000);
    }
    return await work;
  }

  /** A rolling update replaces one pod at a time, the highest number first. */
  async update(): Promise<void> {
    for (const name of [...this.#pods.keys()].reverse()) await this.#replace(name, START_MS.update);
  }

  /** A drain evicts all pods of a machine together, unless a budget makes it wait. */
  async drain(names: string[]): Promise<void> {
    if (!this.#settings.hasBudget) await Promise.all(names.map((name) => this.#replace(name, START_MS.drain)));
    else for (const name of names) await this.#replace(name, START_MS.drain);
  }

  async #create(name: string): Promise<void> {
    const pod: Pod = { name, ip: `ip-${++this.#addresses}` };
    this.#pods.set(name, pod);
    this.#records.set(name, pod.ip);
    this.#starting.push(pod);
    while (pod.entities === undefined) await this.sleep(250);
  }

  async #replace(name: string, startMs: number): Promise<void> {
    const pod = this.#pods.get(name)!;
    pod.entities = undefined;
    await this.sleep(PRE_STOP_MS);
    await Promise.race([pod.stop!(), this.sleep(GRACE_MS)]);
    this.sim.crash(pod.ip, { isFast: false });
    await this.sleep(1_000);
    this.#records.delete(name);
    await this.sleep(startMs);
    await this.#create(name);
  }

  #exit(pod: Pod): void {
    this.exits.push(pod.name);
    pod.entities = undefined;
    this.sim.crash(pod.ip);
  }

  #resolve(name: string): string | undefined {
    if (name.startsWith("ip-")) return name;
    const key = `${Math.floor(2 * this.#random.next())}/${name}`;
    if ((this.#caches.get(key)?.until ?? 0) <= this.sim.now) {
      this.#caches.set(key, { ip: this.#records.get(name), until: this.sim.now + DNS_CACHE_MS });
    }
    return this.#caches.get(key)!.ip;
  }

  #transportOf({ transport, clock }: SimulatedProcess): Transport {
    return inProcess({
      listen: (address, options) => transport.listen(address, options),
      connect: async ({ hostname, port }, options) => {
        const ip = this.#resolve(hostname);
        if (ip !== undefined) return await transport.connect({ hostname: ip, port }, options);
        await new Promise<void>((resolve) => clock.schedule(1, resolve));
        throw Object.assign(new Error(`Cannot resolve ${hostname}`), { code: "ENOTFOUND" });
      },
    });
  }

  /** Does what the program of the page "Deploy a cluster" does. */
  async #serve(pod: Pod, process: SimulatedProcess): Promise<void> {
    const { advertisesIp, quorum, host } = this.#settings;
    const system = new ActorSystem(process);
    const node = new ClusterNode(pod.name, process.addr, {
      ...process,
      transport: this.#transportOf(process),
      advertise: `${advertisesIp ? pod.ip : pod.name}:7000`,
      tuning: quorum === undefined ? {} : QUORUM_TUNING,
    });
    const entities = await Entities.open(system, { node });
    if (quorum !== undefined) startVoter(system, node);
    const error = await node.join([...this.#records.values()].map((ip) => `${ip}:7000`)).catch((error) => error);
    if (error !== undefined) return this.#exit(pod);
    if (quorum !== undefined) await keepQuorum(system, node, { quorum, exit: () => this.#exit(pod) });
    host(entities);
    pod.stop = async () => {
      await entities.close({ timeout: 10_000 });
      await node.leave();
      await system.shutdown({ drain: true });
    };
    process.clock.schedule(this.#random.next() * PROBE_PERIOD_MS, () => pod.entities = entities);
  }
}
