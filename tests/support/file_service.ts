import { ActorSystem, type Addr, type MessagesOf, MethodActor, Rejection } from "../../mod.ts";
import { ClusterClient, ClusterNode, type ClusterNodeOptions } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import {
  type BindOptions,
  type ConnectOptions,
  json,
  MessageRouter,
  type Protocol,
  protocol,
  RemoteClient,
  RemoteServer,
} from "../../remote/mod.ts";

/** An actor that takes and returns bytes, and records the first byte of what it is given. */
export class Files extends MethodActor {
  readonly #seen: number[];
  readonly #buffer = new Uint8Array(1_000_000);

  constructor(seen: number[]) {
    super();
    this.#seen = seen;
  }

  put({ bytes }: { bytes: Uint8Array }): number {
    this.#seen.push(bytes[0]!);
    return bytes.length;
  }

  /** Returns bytes whose first and last are `mark`. */
  get({ length, mark = 0 }: { length: number; mark?: number }): Uint8Array {
    return marked(length, mark).fill(mark, -1);
  }

  /** Returns the same buffer each time, filled with `mark`. */
  reuse({ mark }: { mark: number }): Uint8Array {
    return this.#buffer.fill(mark);
  }

  reject(): void {
    throw new Rejection("No");
  }
}

export type FilesMessage = MessagesOf<Files>;

const raw = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };

export const FilesProtocol: Protocol<FilesMessage> = protocol<FilesMessage>({
  put: { name: "Put", request: { encode: ({ bytes }) => bytes, decode: (bytes) => ({ bytes }) }, reply: json() },
  get: { name: "Get", request: json(), reply: raw },
  reuse: { name: "Reuse", request: json(), reply: raw },
  reject: { name: "Reject", request: json() },
});

/** Bytes that begin with `mark`. */
export function marked(length: number, mark = 0): Uint8Array {
  return new Uint8Array(length).fill(mark, 0, 1);
}

/** A simulation in which the host "server" has the {@linkcode Files} actors "one" and "two". */
export class FileService {
  readonly sim: Simulation = new Simulation({ seed: 1 });
  /** The marks of the messages that the actors have handled. */
  readonly seen: number[] = [];
  /** The routes of the server. A node uses them only if `usesRouter` is set before it starts. */
  readonly router: MessageRouter = new MessageRouter();
  usesRouter = false;
  /** The node "server", once {@linkcode FileService.cluster} has started it. */
  node!: ClusterNode;
  #system!: ActorSystem;

  /** Starts a plain server. */
  serve(options?: Partial<BindOptions>): Promise<RemoteServer> {
    return this.sim.start("server", async (process) => {
      this.#system = new ActorSystem(process);
      const server = await RemoteServer.bind(process.addr, { ...process, ...options }, this.router);
      for (const name of ["one", "two"]) server.register(name, this.spawn(), FilesProtocol);
      return server;
    });
  }

  /** Connects a plain client from `host`. */
  connect(host = "client", options: Partial<ConnectOptions> = {}): Promise<RemoteClient> {
    return this.sim.start(host, (process) => RemoteClient.connect("server:7000", { ...process, ...options }));
  }

  /** Starts the nodes "server" and "client" instead, and returns the latter's client. */
  async cluster(client: ClusterNodeOptions = {}, server: ClusterNodeOptions = client): Promise<ClusterClient> {
    await this.sim.start("server", async (process) => {
      this.#system = new ActorSystem(process);
      const node = new ClusterNode(process.host, process.addr, { ...process, ...server });
      for (const name of ["one", "two"]) node.register(name, this.spawn(), FilesProtocol);
      this.node = node;
      if (this.usesRouter) await node.startServer(undefined, this.router);
      node.registerActor("routed", "actor");
      await node.join([]);
    });
    return await this.sim.start("client", async (process) => {
      const node = new ClusterNode(process.host, process.addr, { ...process, ...client });
      await node.join(["server:7000"]);
      return new ClusterClient(node);
    });
  }

  /** Spawns an actor on the server. */
  spawn(): Addr<FilesMessage> {
    return this.#system.spawn(() => new Files(this.seen));
  }

  stop(addr: Addr<FilesMessage>): Promise<unknown> {
    return this.#system.stop(addr);
  }
}
