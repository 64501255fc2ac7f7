// An actor attaches the source that the argument names. It restarts during an item and during a read, and then stops.
// The process must end by itself, which it does only if no child is left. There is no top-level await, during which Bun
// outlives uncaught errors.

import { spawn } from "node:child_process";
import { createReadStream, writeFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import { ActorSystem, type ContextOf, MethodActor, SupervisorStrategy } from "@cinema/cinema";

type Open = (ctx: { signal: AbortSignal }) => AsyncIterable<unknown>;

class Reader extends MethodActor {
  static starts = 0;
  readonly #open: Open;

  constructor(open: Open) {
    super();
    this.#open = open;
  }

  override started(ctx: ContextOf<Reader>): void {
    const start = ++Reader.starts;
    let items = 0;
    ctx.addStream(this.#open(ctx), {
      item() {
        if (start === 1) throw new Error("Bad item");
        if (++items === 1) ctx.address.trySend({ type: start === 2 ? "crash" : "quit" });
      },
    });
  }
  crash(): void {
    throw new Error("Crashed");
  }
  quit(_: object, ctx: ContextOf<Reader>): void {
    ctx.stop();
  }
}

async function main(): Promise<void> {
  // The test saves the manual's generators beside this program.
  const logs = new (await import(import.meta.resolve("./generators.ts"))).Logs();
  const sources: Record<string, Open> = {
    lines: (ctx) => logs.lines({}, ctx),
    follow: (ctx) => logs.follow({}, ctx),
    file: ({ signal }) => createReadStream("app.log", { signal }),
    readline: ({ signal }) => createInterface({ input: createReadStream("app.log", { signal }) }),
    async *generatorWithListeners({ signal }) {
      const input = createReadStream("app.log", { signal }).on("error", () => {});
      yield* createInterface({ input }).on("error", () => {});
    },
    // This child ends with its input, and so does not outlive the crash of this process.
    childWithoutListener: ({ signal }) => spawn("cat", ["app.log", "-"], { signal }).stdout,
  };
  const system = new ActorSystem({
    onUnobservedFailure({ error }) {
      // Whether a restart drops an item that was read ahead depends on the pace of the source.
      if (!`${error}`.includes("stream item")) console.log((error as Error).message);
    },
  });
  const strategy = SupervisorStrategy.restart(2, 600_000);
  const { reason } = await system.spawn(() => new Reader(sources[process.argv[2]!]!), { strategy }).closed;
  console.log(`${reason} after ${Reader.starts} starts`);
}

writeFileSync("app.log", `${"x".repeat(99)}\n`.repeat(5_000));
main().catch(console.log);
