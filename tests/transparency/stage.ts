/**
 * What a program gets in order to start actors, wherever they run.
 * @module
 */

import { type ActorRef, type ActorSystem, type AnyMessage, ask, type MessagesOf, MethodActor } from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";
import { type Protocol, protocol, type RemoteServer } from "@cinema/cinema/remote";
import { Chat, Cook, Egg, Files, Journal, Mirror, News, Report, Topic } from "./actors.ts";

/** How the program is connected to its actors. Threads are nodes. */
export type Link = "local" | "client" | "node";

/** The two hosts beside that of the program. A client has one server, which plays both. */
export type HostName = "there" | "elsewhere";

/** Where a program runs. */
export interface Stage {
  readonly link: Link;
  /** The program's own system. */
  readonly system: ActorSystem;
  /** Starts an actor on another host, by default `"there"`. */
  start<A extends MethodActor>(type: new () => A, host?: HostName): Promise<ActorRef<MessagesOf<A>>>;
}

/** Makes the address of a registered name. */
export interface NameResolver {
  remoteAddr<M extends AnyMessage>(name: string, protocol: Protocol<M>): ActorRef<M>;
}

// A table of different classes has no common type of message.
// deno-lint-ignore no-explicit-any
export const PROTOCOLS: ReadonlyMap<new () => any, Protocol<any>> = new Map<new () => any, Protocol<any>>([
  [Chat, protocol(Chat, ["answer", "released", "quit"])],
  [Cook, protocol(Cook, ["order", "boiled", "owns", "quit"])],
  [Egg, protocol(Egg, ["boil"])],
  [Files, protocol(Files, ["rows", "endless", "pulledBytes", "idle", "cancellation", "collect", "copy", "eggs"])],
  [Journal, protocol(Journal, ["add", "lines", "pause", "read", "follow", "bequeath", "forward", "child", "quit"])],
  [Mirror, protocol(Mirror, ["reflect"])],
  [News, protocol(News, ["subscribe", "publish", "quit"])],
  [Report, protocol(Report, ["download"])],
  [Topic, protocol(Topic, ["subscribe", "publish", "readers"])],
]);

/** Spawns and registers actors for a program on another host. */
class Spawner extends MethodActor {
  readonly #system: ActorSystem;
  readonly #endpoint: ClusterNode | RemoteServer;
  readonly #host: HostName;
  #count = 0;

  constructor(system: ActorSystem, endpoint: ClusterNode | RemoteServer, host: HostName) {
    super();
    this.#system = system;
    this.#endpoint = endpoint;
    this.#host = host;
  }

  spawn({ className }: { className: string }): { name: string; address: unknown } {
    const [type, methods] = [...PROTOCOLS].find(([type]) => type.name === className)!;
    const name = `${this.#host}-${++this.#count}`;
    const address = this.#system.spawn(() => new type());
    this.#endpoint.register(name, address, methods);
    return { name, address };
  }
}
const Spawners = protocol(Spawner, ["spawn"]);

/** Exposes all classes, and lets programs start actors here under the name of each of `hosts`. */
export function serve(system: ActorSystem, endpoint: ClusterNode | RemoteServer, hosts: readonly HostName[]): void {
  for (const [type, methods] of PROTOCOLS) endpoint.expose(type, methods);
  for (const host of hosts) endpoint.register(host, system.spawn(() => new Spawner(system, endpoint, host)), Spawners);
}

/** A stage with all actors in the program's own system. */
export function localStage(system: ActorSystem): Stage {
  return { link: "local", system, start: (type) => Promise.resolve(system.spawn(() => new type() as never)) };
}

/** Two stages: one calls the actors that it starts by their names, and the other by their received addresses. */
export function remoteStages(link: Link, system: ActorSystem, names: NameResolver): Stage[] {
  return ["name", "address"].map((by) => ({
    link,
    system,
    async start(type, host = "there") {
      const { name, address } = await ask(names.remoteAddr(host, Spawners)).spawn({ className: type.name });
      return by === "name" ? names.remoteAddr(name, PROTOCOLS.get(type)!) : address as never;
    },
  }));
}
