/**
 * The page of `checks_actors.ts`, which calls these trials.
 * @module
 */

import {
  ActorSystem,
  around,
  ask,
  type ContextOf,
  LateReply,
  MethodActor,
  replyStream,
  SupervisorStrategy,
  tell,
  whenIdle,
  whenStarted,
} from "@cinema/cinema";

/** Firefox and Safari have a frame for each of these constructors, which must not hide where an error was thrown. */
class AppError extends Error {}
class FileError extends AppError {}
class ParseError extends FileError {}

/** The second line of each message looks like a frame of Firefox. */
function parseRow(row: number): void {
  if (row >= 0) throw new ParseError(`Row ${row} is damaged:\nuser${row}@mail.example:25:1`);
}

function parseHeader(): void {
  throw new ParseError("The header is missing");
}

class Importer extends MethodActor {
  readonly #happened: string[];

  constructor(happened: string[] = []) {
    super();
    this.#happened = happened;
  }
  read({ row }: { row: number }): void {
    parseRow(row);
  }
  readHeader(): void {
    parseHeader();
  }
  watch(_: object, ctx: ContextOf<Importer>): void {
    ctx.runInterval(1_000, { type: "ping" });
    ctx.addStream(new ReadableStream({ cancel: () => void this.#happened.push("cancelled") }), { item(): void {} });
  }
  ping(): void {}
  override stopped(): void {
    this.#happened.push("stopped");
  }
}

/** Tells `report` 300 times, which is more than a mailbox holds, while its caller waits in one of three ways. */
class Encoder extends MethodActor {
  async encode({ report, done }: { report(): Promise<unknown>; done(): void }): Promise<void> {
    for (let frame = 0; frame < 300; frame++) await report();
    done();
  }
  stream({ report }: { report(): Promise<unknown> }, ctx: ContextOf<Encoder>): ReadableStream<number> {
    return replyStream(ctx, async function* () {
      for (let frame = 0; frame < 300; frame++) {
        await report();
        yield frame;
      }
    });
  }
  delegate({ report }: { report(): Promise<unknown> }, ctx: ContextOf<Encoder>): LateReply {
    const reply = new LateReply();
    tell(ctx.spawnChild(() => new Encoder())).encode({ report, done: () => reply.resolve() });
    return reply;
  }
}

class Studio extends MethodActor {
  #reports = 0;
  async publish({ waitFor }: { waitFor: string }, ctx: ContextOf<Studio>): Promise<void> {
    const encoder = ctx.spawnChild(() => new Encoder());
    const report = () => ctx.address.doSend({ type: "progress" });
    if (waitFor === "promise") await new Promise<void>((done) => tell(encoder).encode({ report, done }));
    else if (waitFor === "LateReply") await ask(encoder).delegate({ report }, { timeout: Infinity });
    else await (await ask(encoder).stream({ report })).pipeTo(new WritableStream());
  }
  progress(): void {
    this.#reports++;
  }
  reports(): number {
    return this.#reports;
  }
}

const trials = {
  /** Returns how many reports have arrived for each way to wait. */
  async awaitReportingWorkers(): Promise<Record<string, number>> {
    const system = new ActorSystem({ askTimeout: 20_000 });
    const reports: Record<string, number> = {};
    await Promise.all(["promise", "LateReply", "replyStream"].map(async (waitFor) => {
      const studio = ask(system.spawn(() => new Studio()));
      await studio.publish({ waitFor });
      reports[waitFor] = await studio.reports();
    }));
    await system.shutdown();
    return reports;
  },

  /** Crawls a tree of pages with a full mailbox at `maxConcurrent`, inside a hook. */
  async crawlConcurrently(): Promise<Record<string, number>> {
    const counts = { visits: 0, hooks: 0 };
    class Crawler extends MethodActor {
      visit({ depth }: { depth: number }, ctx: ContextOf<Crawler>): LateReply<number> {
        return ctx.concurrently(async (signal) => {
          await ctx.sleep(1);
          if (depth === 0) await ask(ctx.address).ping({}, { signal });
          for (let link = 0; link < (depth < 2 ? 3 : 0); link++) await tell(ctx.address).visit({ depth: depth + 1 });
          return ++counts.visits;
        });
      }
      ping(): void {}
    }
    const system = new ActorSystem({ askTimeout: 20_000 });
    around(system, (_, run) => run().finally(() => counts.hooks++));
    await ask(system.spawn(() => new Crawler(), { maxConcurrent: 2, capacity: 2 })).visit({ depth: 0 });
    await whenIdle(system);
    await system.shutdown();
    return counts;
  },

  /** Starts a tree whose first child is the slowest, and lets a failure restart the whole tree. */
  async superviseTree(): Promise<string[]> {
    const happened: string[] = [];
    class Part extends MethodActor {
      override async started(ctx: ContextOf<Part>): Promise<void> {
        await ctx.sleep(ctx.id === "/app/db" ? 20 : 0);
        happened.push(ctx.id);
      }
    }
    class App extends MethodActor {
      override async started(ctx: ContextOf<App>): Promise<void> {
        for (const name of ["db", "view"]) await whenStarted(ctx.spawnChild(() => new Part(), { name }));
      }
      async load(_: object, ctx: ContextOf<App>): Promise<void> {
        const strategy = SupervisorStrategy.restart(0, 60_000, { atLimit: "escalate" });
        await tell(ctx.spawnChild(() => new Importer(), { strategy })).readHeader();
      }
    }
    const system = new ActorSystem({ onUnobservedFailure: ({ addr }) => void happened.push(`${addr.id} failed`) });
    const app = system.spawn(() => new App(), { name: "app", strategy: SupervisorStrategy.restart(1, 60_000) });
    await tell(await whenStarted(app)).load();
    await whenIdle(system);
    await system.shutdown();
    return happened;
  },

  /** Fails 300 times at one place, and then once at another. */
  async fail(): Promise<void> {
    const system = new ActorSystem();
    const importer = system.spawn(() => new Importer(), { name: "rows", strategy: SupervisorStrategy.resume });
    for (let row = 0; row < 300; row++) await tell(importer).read({ row });
    await tell(importer).readHeader();
    await ask(importer).ping();
    await system.shutdown();
  },

  /** Adds the symbols of disposal where they are missing, and then stops an actor with a timer and a stream. */
  async stopAfterPolyfill(): Promise<string[]> {
    const symbols: { dispose?: symbol; asyncDispose?: symbol } = Symbol;
    symbols.dispose ??= Symbol("Symbol.dispose");
    symbols.asyncDispose ??= Symbol("Symbol.asyncDispose");
    const happened: string[] = [];
    const system = new ActorSystem();
    await ask(system.spawn(() => new Importer(happened))).watch();
    await system.shutdown();
    return happened.sort();
  },
};

Object.assign(globalThis, { trials });
