/**
 * Nodes of the web demo in processes of their own, behind a balancer that is not sticky and checks nobody's health.
 * @module
 */

import { toLines } from "../../support/to_lines.ts";

interface Member {
  readonly child: Deno.ChildProcess;
  readonly port: number;
  readonly addr: string;
}

const isCut = (): void => {};

/** One direction of a bad mobile link. Like a proxy, it takes whatever it is given, so no sender is held back. */
function slowLink(): TransformStream<Uint8Array, Uint8Array> {
  const [bytesPerMs, latencyMs, packetBytes] = [25, 150, 1_400];
  let busyUntil = 0;
  let delivered = Promise.resolve();
  return new TransformStream(
    {
      transform(chunk, out) {
        for (let at = 0; at < chunk.length; at += packetBytes) {
          const packet = chunk.slice(at, at + packetBytes);
          busyUntil = Math.max(busyUntil, performance.now()) + packet.length / bytesPerMs;
          const arrived = new Promise((resolve) => setTimeout(resolve, busyUntil + latencyMs - performance.now()));
          delivered = Promise.all([delivered, arrived]).then(() => out.enqueue(packet)).catch(isCut);
        }
      },
      flush: () => delivered,
    },
    undefined,
    { highWaterMark: Infinity },
  );
}

/** They end with it. */
export class Fleet implements AsyncDisposable {
  readonly #database: string;
  readonly #listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #members: Map<string, Member> = new Map();
  readonly #serving: Promise<void> = this.#serve();
  readonly #cuts: Set<() => void> = new Set();
  readonly #isSlow: boolean;
  #turn = 0;

  /** With `isSlow`, each connection has 200 kbit/s in each direction, and a round trip of 300 ms. */
  constructor(database: string, isSlow = false) {
    this.#isSlow = isSlow;
    this.#database = database;
  }

  /** Where pages find it. */
  get origin(): string {
    return `http://127.0.0.1:${this.#listener.addr.port}`;
  }

  /** Starts a node. Once it serves, all connections are cut, so that it gets its share of them. */
  async start(id: string): Promise<void> {
    const config = `${import.meta.dirname}/../deno.json`;
    const seeds = [...this.#members.values()].map(({ addr }) => addr);
    const args = ["run", "--quiet", "--allow-all", "--config", config, import.meta.resolve("./node.ts")];
    const child = new Deno.Command(Deno.execPath(), {
      args: [...args, this.#database, this.origin, id, ...seeds],
      env: { NO_COLOR: "1" },
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    const [port, addr] = (await toLines(child.stdout).getReader().read()).value!.split(" ");
    this.#members.set(id, { child, port: Number(port), addr: addr! });
    for (const cut of this.#cuts) cut();
  }

  async kill(id: string): Promise<void> {
    const { child } = this.#remove(id);
    child.kill("SIGKILL");
    await child.status;
  }

  /** Ends a node in order. */
  async shutDown(id: string): Promise<void> {
    const { child } = this.#remove(id);
    await child.stdin.close();
    if (!(await child.status).success) throw new Error(`Node ${id} has failed while it shut down`);
  }

  /** Suspends a node for a while. Its port still takes connections. */
  async freeze(id: string, ms: number): Promise<void> {
    const { child } = this.#members.get(id)!;
    child.kill("SIGSTOP");
    await new Promise((resolve) => setTimeout(resolve, ms));
    child.kill("SIGCONT");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    await this.#serving;
    await Promise.all([...this.#members.keys()].map((id) => this.kill(id)));
  }

  #remove(id: string): Member {
    const member = this.#members.get(id)!;
    this.#members.delete(id);
    return member;
  }

  async #serve(): Promise<void> {
    for await (const client of this.#listener) this.#pass(client).catch(isCut);
  }

  async #pass(client: Deno.TcpConn): Promise<void> {
    using _ = client;
    const { port } = [...this.#members.values()][this.#turn++ % this.#members.size]!;
    using server = await Deno.connect({ hostname: "127.0.0.1", port });
    for (const conn of [client, server]) conn.setNoDelay();
    const { promise: isOver, resolve: cut } = Promise.withResolvers<void>();
    this.#cuts.add(cut);
    const pipe = ({ readable }: Deno.Conn, { writable }: Deno.Conn) =>
      (this.#isSlow ? readable.pipeThrough(slowLink()) : readable).pipeTo(writable);
    const pipes = [pipe(client, server), pipe(server, client)];
    await Promise.race([isOver, ...pipes]).finally(() => this.#cuts.delete(cut));
  }
}
