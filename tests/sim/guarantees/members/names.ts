import { type ActorRef, type AddrOf, ask, type MessagesOf, MethodActor } from "@cinema/cinema";
import { protocol } from "@cinema/cinema/remote";
import type { Fleet } from "../world/fleet.ts";
import type { Run } from "../world/run.ts";
import type { MembersHistory } from "./laws.ts";
import { type Crowd, NAMES, type NameStep, TEAM } from "./plan.ts";

class Clerk extends MethodActor {
  readonly #host: string;

  constructor(host: string) {
    super();
    this.#host = host;
  }

  where(): string {
    return this.#host;
  }
}

const CLERKS = protocol(Clerk, ["where"]);

/** Changes the names of the processes, remembers who holds which, and compares that with what each node knows. */
export class Names {
  readonly #history: MembersHistory;
  /** The registrations. The loser of a conflict stays registered. */
  readonly #held: Set<{ readonly run: Run; readonly name: string; readonly clerk?: AddrOf<Clerk> }> = new Set();
  /** By the name of the process and the registered name. An address remembers where its last message went. */
  readonly #addresses: Map<string, ActorRef<MessagesOf<Clerk>>> = new Map();

  constructor(history: MembersHistory) {
    this.#history = history;
  }

  play(run: Run, { kind, name }: NameStep): void {
    if (kind === "call") return void this.#call(run, name);
    const held = this.#held.values().find((one) => one.run === run && one.name === name);
    const isPossible = kind === "register" ? held === undefined || name === TEAM : held !== undefined;
    if (!isPossible) return;
    this.#history.note(name, `${kind} on ${run.name}`);
    if (kind === "register") {
      const clerk = run.system.spawn(() => new Clerk(run.host));
      this.#held.add({ run, name, clerk });
      return run.node.register(name, clerk, CLERKS, { group: name === "group" || name === TEAM });
    }
    this.#held.delete(held!);
    if (kind === "stop") run.system.stop(held!.clerk!);
    else run.node.unregisterActor(name, name === TEAM ? held!.clerk : undefined);
  }

  /** Replaces the names without actors that a process holds. */
  setCrowd(run: Run, { size }: Crowd): void {
    this.#history.note("", `${run.name} has a crowd of ${size} names`);
    for (const held of this.#held.values().filter((one) => one.run === run && one.clerk === undefined)) {
      this.#held.delete(held);
      run.node.unregisterActor(held.name);
    }
    for (let index = 0; index < size; index++) {
      this.#held.add({ run, name: `n${index}` });
      run.node.registerActor(`n${index}`, "crowd");
    }
  }

  /** Long after the last fault, all nodes know and reach the holders of each name, and choose the same one. */
  async judge({ living, sim }: Fleet): Promise<void> {
    const holders = Map.groupBy(this.#held.values().filter(({ run }) => living.includes(run)), ({ name }) => name);
    const hostsOf = (name: string) => holders.get(name)?.map(({ run }) => run.host) ?? [];
    if (holders.size > 0) this.#history.cover("names agree");
    for (const run of living) {
      const known = Map.groupBy(run.node.actors, ({ name }) => name);
      for (const name of new Set([...holders.keys(), ...known.keys()])) {
        this.#compare(name, `${run.name} knows`, known.get(name)?.map(({ node }) => node) ?? [], hostsOf(name));
        const winners = [run, living[0]!].map(({ node }) => node.lookupActor(name)?.node);
        if (name !== "group" && name !== TEAM) this.#compare(name, `${run.name} chooses`, [winners[0]], [winners[1]]);
      }
    }
    await sim.run(Promise.all([...NAMES, TEAM].map(async (name) => {
      const chosen = new Set(await Promise.all(living.map((run) => this.#call(run, name))));
      const holder = hostsOf(name).find((host) => chosen.has(host)) ?? hostsOf(name)[0] ?? "nobody";
      this.#compare(name, "the nodes call", [...chosen], [holder]);
      for (const run of living) {
        const asks = run.cluster.remoteAddrs(name, CLERKS).map((addr) => ask(addr).where().catch(String));
        this.#compare(name, `${run.name} reaches`, await Promise.all(asks), hostsOf(name));
      }
    })));
  }

  #call(run: Run, name: string): Promise<string> {
    const id = `${run.name} ${name}`;
    if (!this.#addresses.has(id)) this.#addresses.set(id, run.cluster.remoteAddr(name, CLERKS, { key: "k" }));
    return ask(this.#addresses.get(id)!).where().catch(() => "nobody");
  }

  #compare(name: string, what: string, hosts: unknown[], expected: unknown[]): void {
    if (`${hosts.sort()}` === `${expected.sort()}`) return;
    this.#history.violate("names agree", `For ${name}, ${what} [${hosts}] instead of [${expected}]`, name);
  }
}
