// Simulated nodes that run the singleton of the page "Cluster sharding".

import { assertStringIncludes } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, MethodActor, SupervisorStrategy } from "../../mod.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
import { recordLog } from "../support/recorded_log.ts";
import { blockOf } from "./recipes.ts";

export const HOSTS: readonly string[] = ["one", "two", "three"];
/** Longer than the pause before a new instance's first poll, which would otherwise hide an overlap. */
export const JOB_MS = 2_500;

/** Replaces a text of the recipe. */
export type Edit = readonly [text: string, replacement: string];

/** Gives the singleton a strategy other than the default. */
export function withStrategy(strategy: string): Edit {
  return ["always:", `strategy: SupervisorStrategy.${strategy}, always:`];
}

/** Compiles the part of the recipe that follows its setup. The function takes the names that this part uses. */
export async function compile(...edits: readonly Edit[]): Promise<(scope: object) => void> {
  const block = await blockOf("actors/cluster_sharding", "sendNextMail");
  let code = block.slice(block.indexOf("class Mailer"));
  for (const [text, replacement] of edits) {
    assertStringIncludes(code, text);
    code = code.replace(text, replacement);
  }
  const names = "MethodActor, SupervisorStrategy, entity, entities, sendNextMail";
  const module = `export default ({ ${names} }) => { ${code} }`;
  return (await import(`data:application/typescript,${encodeURIComponent(module)}`)).default;
}

/** Nodes that run the recipe, and the outbox that they share. */
export class Mailers implements Disposable {
  readonly sim: Simulation;
  /** The number of each mail that was sent, with its node and time. */
  readonly sent: { readonly mail: number; readonly host: string; readonly at: number }[] = [];
  /** What the next job does instead of sending a mail. */
  fault: (() => Promise<void>) | undefined;
  /** How long it takes to send a mail. */
  jobMs: number = JOB_MS;
  /** The `timeout` of `entities.close()`. */
  closeMs = 10_000;
  readonly #recipe: (scope: object) => void;
  readonly #stops: Map<string, () => Promise<void>> = new Map();
  readonly #log: Disposable = recordLog();
  #oldestUnsent = 0;

  constructor(recipe: (scope: object) => void, seed: number) {
    this.#recipe = recipe;
    this.sim = new Simulation({ seed });
  }

  /** How many mails were sent again. */
  get doubled(): number {
    return this.sent.length - new Set(this.sent.map(({ mail }) => mail)).size;
  }

  /** The node that has sent the latest mail. */
  get worker(): string {
    return this.sent.at(-1)!.host;
  }

  /** Starts nodes at the same moment. */
  async start(...hosts: readonly string[]): Promise<void> {
    const processes: SimulatedProcess[] = [];
    for (const host of hosts) processes.push(await this.sim.start(host, (process) => process));
    await this.sim.run(Promise.all(processes.map((process) => this.#serve(process))));
  }

  /** Shuts a node down, as the recipe says. */
  async stop(host: string): Promise<void> {
    await this.sim.run(this.#stops.get(host)!(), 2 * this.closeMs);
    this.sim.crash(host);
  }

  /** Waits until another three mails have been sent. */
  async assertWorks(withinMs = 20_000): Promise<void> {
    const count = this.sent.length + 3;
    await this.sim.until(() => this.sent.length >= count, withinMs);
  }

  async #serve(process: SimulatedProcess): Promise<void> {
    const { host, clock } = process;
    const system = new ActorSystem(process);
    const node = new ClusterNode(host, process.addr, process);
    await node.join(HOSTS.map((seed) => `${seed}:7000`), { firstAfter: 1_000 });
    const entities = await Entities.open(system, { node });
    const sendNextMail = async (): Promise<void> => {
      const { fault } = this;
      this.fault = undefined;
      if (fault !== undefined) return await fault();
      const mail = this.#oldestUnsent;
      await new Promise<void>((resolve) => clock.schedule(this.jobMs, resolve));
      this.sent.push({ mail, host, at: this.sim.now });
      this.#oldestUnsent = mail + 1;
    };
    this.#recipe({ MethodActor, SupervisorStrategy, entity, entities, sendNextMail });
    this.#stops.set(
      host,
      () => entities.close({ timeout: this.closeMs }).then(() => node.leave()).then(() => system.shutdown()),
    );
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}
