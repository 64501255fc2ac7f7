/**
 * A service as a supervision tree: a database, two workers and an HTTP listener. Copy it into a project that has Cinema
 * installed, and run it with `--allow-net`. `node/supervision_tree.ts` is the same for Node.js and Bun.
 *
 * @module
 */

import process from "node:process";
import { ActorSystem, ask, MethodActor, pool, Rejection, SupervisorStrategy, whenStarted } from "@cinema/cinema";
import type { ActorRef, AddrOf, ContextOf, MessagesOf } from "@cinema/cinema";

class Database extends MethodActor {
  override async started(ctx: ContextOf<Database>): Promise<void> {
    // Connect here, with ctx.signal. A shutdown waits for that, unless you throw the reason of ctx.stopping when it
    // aborts. Do not tie the open connection to ctx.stopping, which aborts before the last queries.
    await ctx.sleep(500);
  }
  override stopped(): void {
    // Disconnect here, if connected: this also runs after a failed or aborted start.
  }
  query(): string {
    return "42 rows";
  }
}

class Worker extends MethodActor {
  readonly #database: AddrOf<Database>;
  constructor(database: AddrOf<Database>) {
    super();
    this.#database = database;
  }
  async report(): Promise<string> {
    const rows = await ask(this.#database).query().catch((error) => {
      // A Rejection does not restart this worker, which is not at fault.
      throw new Rejection(`The query failed: ${error.cause ?? error}`);
    });
    return `Found ${rows}`;
  }
}

class Listener extends MethodActor {
  readonly #workers: ActorRef<MessagesOf<Worker>>;
  #server?: Deno.HttpServer;
  constructor(workers: ActorRef<MessagesOf<Worker>>) {
    super();
    this.#workers = workers;
  }
  override started(): void {
    this.#server = Deno.serve({ hostname: "127.0.0.1", port: 8000 }, async () => {
      try {
        return new Response(await ask(this.#workers).report());
      } catch (error) {
        console.error(`Answered 503: ${error}`);
        return new Response(null, { status: 503 });
      }
    });
  }
  override async stopped(): Promise<void> {
    const cutOff = Promise.withResolvers<void>();
    const timer = setTimeout(cutOff.resolve, 2_000); // this hook is abandoned after 5 s
    await Promise.race([this.#server?.shutdown(), cutOff.promise]);
    clearTimeout(timer);
  }
}

class Service extends MethodActor {
  override async started(ctx: ContextOf<Service>): Promise<void> {
    const options = { backoff: 200, atLimit: "escalate" } as const;
    const strategy = SupervisorStrategy.restart(3, 60_000, options);
    const database = ctx.spawnChild(() => new Database(), {
      handlerTimeout: 30_000, // a query or a connect that takes longer is a failure
      // The window must cover three such timeouts.
      strategy: SupervisorStrategy.restart(3, 120_000, options),
    });
    await whenStarted(database, { timeout: 60_000 });
    const workers = [1, 2].map(() => ctx.spawnChild(() => new Worker(database), { strategy }));
    await Promise.all(workers.map((worker) => whenStarted(worker)));
    await whenStarted(ctx.spawnChild(() => new Listener(pool(workers)), { strategy }));
  }
}

const stopSignal = new Promise((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve));
const system = new ActorSystem();
const service = system.spawn(() => new Service());
whenStarted(service).catch(() => console.error("The service did not start"));

await Promise.race([stopSignal, service.closed]);
await system.shutdown();
const { reason } = await service.closed;
process.exit(reason === "shutdown" ? 0 : 1);
