// A program with every boundary: a store, a gateway, a server, a thread, and two nodes.

import { type ActorRef, ActorSystem } from "../../mod.ts";
import { ClusterNode } from "../../cluster/mod.ts";
import { Threads } from "../../cluster/threads/mod.ts";
import { LocalNode, MemoryNetwork, MessageRouter, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { systemClock } from "../../src/base/clock.ts";
import { Entities, type Store } from "../../src/durable/mod.ts";
import { SeededRandom } from "../../src/testing/spi.ts";
import { type Gateway, gateway } from "../../src/web/mod.ts";
import { AuditedStore } from "../support/audited.ts";
import { openPage, ORIGIN, type Page } from "../src/web/site.ts";
import {
  Clerk,
  ClerkProtocol,
  Clerks,
  ClerkThreads,
  Diaries,
  type Give,
  hostClerks,
  hostStored,
  Jobs,
  Pages,
  type Take,
  Vaults,
} from "./kinds.ts";

function newSystem(): ActorSystem {
  return new ActorSystem({ askTimeout: 60_000, onUnobservedFailure: () => {} });
}

/** One life of a process on a store, with a gateway and a page. */
export class Life implements AsyncDisposable {
  readonly system: ActorSystem;
  readonly entities: Entities;
  readonly api: Gateway<unknown>;
  readonly page: Page;
  /** The first error that the operator has heard of, by key. */
  readonly reports: Map<string, unknown> = new Map();
  /** The events that a projection has got, by key. */
  readonly projected: Map<string, unknown> = new Map();
  readonly #listening: Promise<void>;

  constructor(system: ActorSystem, entities: Entities) {
    this.system = system;
    this.entities = entities;
    this.#listening = this.#listen();
    hostStored(entities);
    hostClerks(entities);
    const any = { "~standard": { validate: (value: unknown) => ({ value: value as Give }) } };
    this.api = gateway(entities, {
      origins: [ORIGIN],
      authenticate: () => ({ id: "ada" }),
      limits: { calls: 1_000, subscriptions: 1_000, framesPerSecond: 100_000 },
      kinds: ({ expose, accept }) => ({
        vault: expose(Vaults, { allow: () => true, send: { give: accept(any) }, live: { give: accept(any) } }),
        clerk: expose(Clerks, { allow: () => true, send: { give: accept(any) } }),
        diary: expose(Diaries, { allow: () => true, follow: { state: Pages, events: ["noted"] } }),
        job: expose(Jobs, { allow: () => true, ask: { give: accept(any) }, output: true }),
      }),
    });
    this.page = openPage(systemClock, new SeededRandom(1), () => this.api, "ada");
  }

  static async open(store: Store): Promise<Life> {
    const system = newSystem();
    return new Life(system, await Entities.open(system, { store }));
  }

  /** Starts the projection, and waits until it has all events. */
  async project(): Promise<void> {
    await using projection = this.entities.project("all", Diaries, Pages, (events) => {
      for (const { key, event } of events) this.projected.set(key, event);
    });
    await projection.caughtUp();
  }

  async #listen(): Promise<void> {
    for await (const event of this.entities.events) {
      if ("key" in event && "error" in event && !this.reports.has(event.key)) this.reports.set(event.key, event.error);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.page.close();
    await this.api.close({ timeout: 0 });
    await this.entities.close();
    await this.#listening;
    await this.system.shutdown();
  }
}

/** What lies outside the process of the store. */
export interface Others extends AsyncDisposable {
  readonly process: ActorRef<Give | Take>;
  readonly thread: ActorRef<Give | Take>;
  /** A node that hosts nothing, and sends to another. */
  readonly node: Entities;
}

export async function openOthers(): Promise<Others> {
  await using stack = new AsyncDisposableStack();
  const transport = new MemoryNetwork();
  const handler = new LocalNode("there").handler(stack.use(newSystem()).spawn(() => new Clerk()), { name: "clerk" });
  const router = new MessageRouter().route(ClerkProtocol, handler);
  const server = stack.use(await RemoteServer.bind("there:0", { transport }, router));
  const client = stack.use(await RemoteClient.connect(server.address, { transport }));
  const threads = stack.use(await Threads.start(ClerkThreads, { count: 1, askTimeout: 60_000 }));
  const store = new AuditedStore();
  const start = async (id: string, seeds: string[]) => {
    const system = stack.use(newSystem());
    const node = stack.use(new ClusterNode(id, `${id}:7000`, { transport }));
    await node.join(seeds);
    return stack.use(await Entities.open(system, { store, node }));
  };
  const owner = await start("owner", []);
  hostStored(owner);
  hostClerks(owner);
  const node = await start("sender", ["owner:7000"]);
  const ends = stack.move();
  return {
    process: client.remoteAddr("clerk", ClerkProtocol),
    thread: threads.client.remoteAddr("clerk", ClerkProtocol),
    node,
    [Symbol.asyncDispose]: () => ends.disposeAsync(),
  };
}
