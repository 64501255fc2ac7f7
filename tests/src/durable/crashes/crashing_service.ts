// A simulated service in which some files kill the process that renders them.

import { ClusterNode } from "../../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, type Message, MethodActor } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  type Store,
  type Workflow,
  workflow,
} from "../../../../src/durable/mod.ts";
import { interceptedStore, type Interceptor } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";

/** Where a file is rendered. */
export type Place =
  | "step"
  | "code after a step"
  | "code after a sleep"
  | "code after a race"
  | "code after a failed step"
  | "timer"
  | "tell"
  | "in-memory tell";

type Render = Message & { type: "render"; file: string };
type Upload = Message & { type: "upload"; place: Place; file: string; to: string };
type PreviewMessage = Upload | Render | Message<string[]> & { type: "read" };

export const Previews: Entity<PreviewMessage> = entity<PreviewMessage>("preview");
export const Uploaders: Entity<PreviewMessage> = entity<PreviewMessage>("uploader");
export const Imports: Workflow<Place, string> = workflow<Place, string>("import");
export const Orders: Workflow<void, string> = workflow<void, string>("order");
/** The jobs of a queue, whose code renders the file of their key before any step. */
export const Scans: Workflow<void, string> = workflow<void, string>("scan");
/** A payment times out after a minute, and its step fails until the service is fixed. */
export const Payments: Workflow<void, void> = workflow<void, void>("payment");
const Printers = entity<Render>("printer");

export const HOUR_MS = 3_600_000;

export class CrashingService extends Simulation implements Disposable {
  /** Until this is set, a file whose name starts with "bad" kills its process. */
  isFixed = false;
  /** Whether the next processes host `Scans`, whose queue commits at each start. */
  hasQueue = false;
  /** How long an actor takes to render a file. Rendering throws for a name that starts with "failing". */
  renderMs = 0;
  downtimeMs = 1_000;
  /** The replica that hosts `Uploaders`, and nothing else. */
  frontEnd: string | undefined;
  /** Applies to the processes that start from now on. */
  interceptor: Interceptor = {};
  /** For each death, how long the process had lived. */
  readonly livesMs: number[] = [];
  diedAt = 0;
  readonly rendered: string[] = [];
  readonly charged: string[] = [];
  readonly shipped: Set<string> = new Set();
  readonly #log = recordLog();
  readonly #store: Store;
  readonly #hosts: readonly string[];
  readonly #isClustered: boolean;
  readonly #entities: Map<string, Entities> = new Map();

  /** Without `replicas`, the service is one process with a store of its own. */
  constructor({ replicas, seed = 1 }: { replicas?: number | undefined; seed?: number } = {}) {
    super({ seed });
    this.#isClustered = replicas !== undefined;
    this.#hosts = ["a", "b", "c"].slice(0, replicas ?? 1);
    this.#store = new AuditedStore(this.#isClustered ? { shards: 4 } : {});
  }

  /** The entities of a running process. */
  get entities(): Entities {
    return this.#entities.get(this.running[0]!)!;
  }

  /** Removes and returns what was logged about suspects. */
  takeLog(): string[] {
    return this.#log.records.splice(0).filter(({ code }) => code === "crash-suspect").map(({ message }) => message);
  }

  /** Reports the notes that processes with a store of their own write from now on. */
  recordNotes(written: (note: string) => void): void {
    this.interceptor = {
      commit(commit, { actors }) {
        for (const { answer } of actors.get("cinema.shard/")?.answered.values() ?? []) written(answer);
        return commit();
      },
    };
  }

  /** After `downtimeMs`, starts each process that is not running. */
  async restart(): Promise<void> {
    await this.advance(this.downtimeMs);
    for (const host of this.#hosts.filter((host) => !this.running.includes(host))) {
      this.#entities.set(host, await this.start(host, (process) => this.#open(process)));
    }
  }

  /** Restarts the processes that die, until a condition holds. */
  async superviseUntil(holds: () => boolean, limitMs: number = 3 * HOUR_MS): Promise<void> {
    const end = this.now + limitMs;
    while (!holds()) {
      if (this.now > end || this.livesMs.length > 40) this.fail("The service keeps crashing");
      if (this.running.length < this.#hosts.length) await this.restart();
      await this.until(() => holds() || this.running.length < this.#hosts.length, limitMs);
    }
  }

  /** Restarts the processes that die, until `count` have died in all. */
  die(count: number): Promise<void> {
    return this.superviseUntil(() => this.livesMs.length >= count);
  }

  /** Kills the only process from outside and restarts it, `count` times. Each new process runs for `lifeMs`. */
  async kill(count: number, lifeMs: number): Promise<void> {
    for (let kills = 0; kills < count; kills++) {
      this.crash("a");
      await this.restart();
      await this.advance(lifeMs);
    }
  }

  /** Has a file rendered by the actor `to`, or by a workflow with the file's name. */
  async upload(place: Place, file: string, to: string = file): Promise<void> {
    if (/step|code/.test(place)) await this.entities.at(Imports, file).start(place);
    else await this.entities.at(Previews, to).send({ type: "upload", place, file, to });
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }

  async #open(process: SimulatedProcess): Promise<Entities> {
    const { host, clock, addr } = process;
    const startedAt = this.now;
    let isDead = false;
    const work = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
    const parse = (file: string): void => {
      if (this.isFixed || isDead || !file.startsWith("bad")) return;
      isDead = true;
      this.diedAt = this.now;
      this.livesMs.push(this.now - startedAt);
      this.crash(host);
    };
    const render = async (file: string): Promise<void> => {
      parse(file);
      if (file.startsWith("failing")) throw new Error("The renderer is down");
      await work(this.renderMs);
      this.rendered.push(file);
    };

    class Preview extends DurableActor<PreviewMessage, { files: string[] }> {
      upload({ place, file, to }: Upload, ctx: DurableContext<PreviewMessage>): void {
        if (place === "timer") ctx.runLater(100, { type: "render", file });
        else if (place === "tell") ctx.tell(Previews, to, { type: "render", file });
        else ctx.tell(Printers, to, { type: "render", file });
      }
      async render({ file }: Render): Promise<void> {
        await render(file);
        this.state.files.push(file);
      }
      read(): string[] {
        return this.state.files;
      }
    }
    class Printer extends MethodActor {
      render({ file }: { file: string }): Promise<void> {
        return render(file);
      }
    }

    const node = this.#isClustered ? new ClusterNode(host, addr, process) : undefined;
    await node?.join(this.running.map((other) => `${other}:7000`));
    // The code that has crashed a simulated process runs on to its next wait, and must commit nothing.
    const store = interceptedStore(interceptedStore(process.reach(this.#store), this.interceptor), {
      commit: (commit) => isDead ? new Promise(() => {}) : commit(),
    });
    const entities = await Entities.open(new ActorSystem({ clock, onUnobservedFailure: () => {} }), { store, node });
    if (host === this.frontEnd) {
      entities.host(Uploaders, () => new Preview({ files: [] }));
      return entities;
    }
    entities.host(Previews, () => new Preview({ files: [] }));
    entities.hostInMemory(Printers, () => new Printer());
    entities.host(Imports, async (place, { key, step, sleep }) => {
      if (place === "code after a race") await Promise.race([step("poll", () => work(20_000)), sleep(100)]);
      else if (place === "code after a failed step") {
        await step("probe", () => Promise.reject(new Error("Not found")), { tries: 1 }).catch(() => "It is optional");
      } else {
        await step("fetch", async () => {
          await work(100);
          if (place === "step") parse(key);
        });
      }
      if (place === "code after a sleep") await sleep(100);
      if (place !== "step") parse(key);
      return key;
    });
    if (this.hasQueue) {
      entities.host(Scans, (_, { key }) => Promise.resolve(parse(key)).then(() => key), { queue: { concurrency: 2 } });
    }
    entities.host(Orders, async (_, { key, step }) => {
      await step("pack", () => work(5_000));
      await step("ship", () => void (isDead || this.shipped.add(key)));
      return key;
    });
    const charge = (key: string): void => {
      if (!this.isFixed) throw new Error("The bank is down");
      this.charged.push(key);
    };
    entities.host(Payments, (_, { key, step }) => step("charge", () => charge(key)), { timeout: 60_000 });
    return entities;
  }
}

/** A running service that has stored these files for rendering, which takes an actor a second. */
export async function serviceWith(place: Place, files: readonly string[], to?: string): Promise<CrashingService> {
  const sim = new CrashingService();
  sim.renderMs = 1_000;
  await sim.restart();
  await sim.run(Promise.all(files.map((file) => sim.upload(place, file, to))));
  return sim;
}
