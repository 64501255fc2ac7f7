import {
  Actor,
  ActorSystem,
  type Addr,
  type AnyMessage,
  type Message,
  Rejection,
  type SpawnOptions,
} from "../../mod.ts";
import {
  type Address,
  type BindOptions,
  type ConnectOptions,
  json,
  LocalNode,
  MessageRouter,
  NoRouteError,
  type Protocol,
  protocol,
  type RemoteAddr,
  RemoteClient,
  RemoteServer,
} from "../../remote/mod.ts";

/** Answers with the same text. */
export interface Echo extends Message<string> {
  readonly type: "echo";
  readonly text: string;
}

/** Records a number, without a reply. */
export interface Note extends Message {
  readonly type: "note";
  readonly n: number;
  readonly padding?: string;
}

/** Is answered when the test opens the gate of that name. */
export interface Wait extends Message<string> {
  readonly type: "wait";
  readonly gate: string;
}

/** Makes the handler fail in the way that `how` selects. */
export interface Fail extends Message<string> {
  readonly type: "fail";
  readonly how: "throw" | "reject" | "unencodable";
}

export type DeskMessage = Echo | Note | Wait | Fail;

/** The wire protocol of a {@linkcode Desk}. */
export const DeskProtocol: Protocol<DeskMessage> = protocol<DeskMessage>({
  echo: { name: "desk.Echo", request: json(), reply: json() },
  note: { name: "desk.Note", request: json() },
  wait: { name: "desk.Wait", request: json(), reply: json() },
  fail: { name: "desk.Fail", request: json(), reply: json() },
});

/** Named latches, on which handlers block until the test opens them. */
export class Gates {
  readonly #gates: Map<string, PromiseWithResolvers<void>> = new Map();

  /** Waits until the gate is open. */
  pass(name: string): Promise<void> {
    return this.#gate(name).promise;
  }

  /** Opens a gate for all current and future waiters. */
  open(name: string): void {
    this.#gate(name).resolve();
  }

  #gate(name: string): PromiseWithResolvers<void> {
    const gate = this.#gates.get(name) ?? Promise.withResolvers<void>();
    this.#gates.set(name, gate);
    return gate;
  }
}

/** A general-purpose test actor that can echo, record, block or fail. */
export class Desk extends Actor<DeskMessage> {
  readonly #notes: number[];
  readonly #gates: Gates;

  constructor(notes: number[], gates: Gates) {
    super();
    this.#notes = notes;
    this.#gates = gates;
  }

  echo({ text }: Echo): string {
    return text;
  }

  note({ n }: Note): void {
    this.#notes.push(n);
  }

  async wait({ gate }: Wait): Promise<string> {
    await this.#gates.pass(gate);
    return gate;
  }

  fail({ how }: Fail): string {
    if (how === "throw") throw new TypeError("The desk has failed");
    if (how === "reject") throw new Rejection("The desk is shut", { until: 9 });
    const cycle: { self?: unknown } = {};
    cycle.self = cycle;
    return cycle as unknown as string;
  }
}

/** A test server that hosts {@linkcode Desk} actors, and its clients. Disposal closes all of them. */
export class Office implements AsyncDisposable {
  readonly system: ActorSystem = new ActorSystem({ onUnobservedFailure: () => {} });
  readonly node: LocalNode = new LocalNode("office");
  readonly router: MessageRouter = new MessageRouter();
  readonly gates: Gates = new Gates();
  readonly notes: number[] = [];
  readonly clients: RemoteClient[] = [];
  readonly #options: Partial<ConnectOptions & BindOptions & Address>;
  readonly #servers: RemoteServer[] = [];
  #port = 0;

  private constructor(options: Partial<ConnectOptions & BindOptions & Address>) {
    this.#options = options;
  }

  /** Starts a server with one actor, named "desk". The options apply to the server and its clients. */
  static async open(options: Partial<ConnectOptions & BindOptions & Address> = {}): Promise<Office> {
    const office = new Office(options);
    office.addDesk("desk");
    await office.bind();
    return office;
  }

  get server(): RemoteServer {
    return this.#servers.at(-1)!;
  }

  get port(): number {
    return this.#port;
  }

  /** Spawns a {@linkcode Desk} actor, and serves it under `name`. */
  addDesk(name: string, options: SpawnOptions<DeskMessage> = {}, notes: number[] = this.notes): Addr<DeskMessage> {
    const desk = this.system.spawn(() => new Desk(notes, this.gates), { name, ...options });
    this.router.route(DeskProtocol, this.node.handler(desk, { name }));
    return desk;
  }

  /** Starts listening. The first call picks a free port, and later calls reuse it. */
  async bind(options: BindOptions & Partial<Address> = {}): Promise<RemoteServer> {
    const { signal: _, ...both } = this.#options;
    const { hostname = "127.0.0.1", port = this.#port, ...all } = { ...both, ...options };
    const server = await RemoteServer.bind({ hostname, port }, all, this.router);
    this.#servers.push(server);
    this.#port = server.address.port;
    return server;
  }

  /** Connects a client, which is closed on disposal. */
  async connect(options: ConnectOptions & Partial<Address> = {}): Promise<RemoteClient> {
    const { hostname = "127.0.0.1", port = this.#port, ...all } = { ...this.#options, ...options };
    // The timeout is long enough not to expire on a busy machine.
    const client = await RemoteClient.connect({ hostname, port }, { askTimeout: 60_000, ...all });
    this.clients.push(client);
    return client;
  }

  /** Connects a new client, and returns its address for the actor named "desk". */
  async desk(options: Partial<ConnectOptions> = {}): Promise<RemoteAddr<DeskMessage>> {
    return (await this.connect(options)).remoteAddr("desk", DeskProtocol);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close({ timeout: 0 })));
    await Promise.all(this.#servers.map((server) => server.shutdown({ timeout: 0 })));
    await this.system.shutdown({ timeout: 0 });
  }
}

/** Resolves once everything that the client sent earlier has reached the server, even if the actors are blocked. */
export async function roundTrip(client: RemoteClient): Promise<void> {
  const nobody = client.remoteAddr("nobody", DeskProtocol);
  const error = await nobody.send({ type: "echo", text: "" }).catch((error: unknown) => error);
  if (!(error instanceof NoRouteError)) throw new Error("Cannot make a round trip", { cause: error });
}

/** Casts a message, so that a test can send one that the compiler would reject. */
export function untyped(message: object): never {
  return message as AnyMessage as never;
}
