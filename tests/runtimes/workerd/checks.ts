// Programs that run in workerd, each with its right result. `@std/assert` may need Node.js, so the test compares them.

import {
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  MethodActor,
  SupervisorStrategy,
  systemClock,
  tell,
  whenIdle,
  whenStarted,
} from "@cinema/cinema";
import { ask as askGateway, connect, httpTransport } from "@cinema/cinema/client";
import type { Exposed, Gateway } from "@cinema/cinema/web";

/** A program, and the result that it must have. */
export interface Check {
  run(system: ActorSystem, gatewayUrl: string): Promise<unknown>;
  readonly expected: unknown;
  /** Whether the check runs only with Node.js compatibility. */
  readonly needsNode?: boolean;
}

/** What `gateway.ts` lets a client do with a room. */
interface RoomListing {
  readonly methods: "send" | "live";
  readonly send: { visit: [fields: object, reply: number] };
  readonly live: { visits: [fields: object, reply: number] };
  readonly ask: Record<string, never>;
  readonly item: never;
  readonly input: never;
  readonly presence: never;
}
type Api = Gateway<{ room: Exposed<{ id: string }, RoomListing> }>;

class List extends MethodActor {
  readonly #items: number[] = [];

  add({ n }: { n: number }): number {
    return this.#items.push(n);
  }
  async addSlowly({ n }: { n: number }, ctx: ContextOf<List>): Promise<void> {
    await ctx.sleep(2);
    this.#items.push(n);
  }
  items(): number[] {
    return this.#items;
  }
  fail(): void {
    throw new Error("Broken");
  }
  async act({ action }: { action: (ctx: ContextOf<List>) => unknown }, ctx: ContextOf<List>): Promise<void> {
    await action(ctx);
  }
}

const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);
const nextTimer = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 20));

/** Keeps an actor in a handler until the returned function is called. */
async function occupy(list: AddrOf<List>): Promise<() => void> {
  const busy = Promise.withResolvers<void>();
  const free = Promise.withResolvers<void>();
  const action = (): Promise<void> => {
    busy.resolve();
    return free.promise;
  };
  await tell(list).act({ action });
  await busy.promise;
  return free.resolve;
}

/** Counts how many of 1,000 messages a mailbox accepts while its actor is busy, and how many are then handled. */
async function fill(list: AddrOf<List>): Promise<object> {
  const release = await occupy(list);
  const accepted = numbers(1_000).filter((n) => list.trySend({ type: "add", n }) !== "full").length;
  release();
  return { accepted, handled: (await ask(list).items()).length };
}

function clientCheck(options: Parameters<typeof connect>[2]): Check {
  return {
    async run(_, gatewayUrl) {
      const client = connect<Api>(gatewayUrl, "secret", options);
      try {
        const room = client.at("room", crypto.randomUUID());
        const reply = await askGateway(room).visit();
        const live: number[] = [];
        for await (const visits of room.live({ type: "visits" })) {
          if (live.push(visits) === 2) break;
          await askGateway(room).visit();
        }
        return { reply, live };
      } finally {
        client.close();
      }
    },
    expected: { reply: 1, live: [1, 2] },
  };
}

/** The checks, by name. */
export const CHECKS: Readonly<Record<string, Check>> = {
  "a timer fires, and each actor then answers its own ask": {
    async run(system) {
      const timed = ask(system.spawn(() => new List()));
      const other = ask(system.spawn(() => new List()));
      await timed.act({ action: (ctx) => ctx.runLater(1, { type: "add", n: 1 }) });
      await other.act({ action: (ctx) => ctx.sleep(20) });
      return { other: await other.items(), timed: await timed.items() };
    },
    expected: { other: [], timed: [1] },
  },
  "an interval fires until its actor stops": {
    async run(system) {
      const list = system.spawn(() => new List());
      let ticks = 0;
      const tick = (ctx: ContextOf<List>): void => {
        if (++ticks === 3) ctx.stop();
      };
      await ask(list).act({ action: (ctx) => ctx.runInterval(2, { type: "act", action: tick }) });
      await list.closed;
      return ticks;
    },
    expected: 3,
  },
  "an attached stream delivers all its items in order": {
    async run(system) {
      const items: number[] = [];
      const { promise, resolve } = Promise.withResolvers<void>();
      const handlers = { item: (n: number) => void items.push(n), finished: () => resolve() };
      const list = ask(system.spawn(() => new List()));
      await list.act({ action: (ctx) => ctx.addStream(ReadableStream.from(numbers(500)), handlers) });
      await promise;
      return items;
    },
    expected: numbers(500),
  },
  "a restarted actor takes over the backlog": {
    async run(system) {
      const list = system.spawn(() => new List(), { strategy: SupervisorStrategy.restart(1, 10_000) });
      await tell(list).addSlowly({ n: -1 });
      await tell(list).fail();
      for (const n of numbers(300)) await tell(list).add({ n });
      return await ask(list).items();
    },
    expected: numbers(300),
  },
  "the asks behind a fatal failure are rejected as not delivered": {
    async run(system) {
      const list = system.spawn(() => new List(), { strategy: SupervisorStrategy.stop });
      await tell(list).addSlowly({ n: -1 });
      await tell(list).fail();
      return await Promise.all(numbers(100).map((n) => ask(list).add({ n }).catch((error) => error.outcome)));
    },
    expected: numbers(100).map(() => "not-delivered"),
  },
  "a stop rejects the queued asks while a handler is still running": {
    async run(system) {
      const list = system.spawn(() => new List());
      const release = await occupy(list);
      const outcomes = numbers(3).map((n) => ask(list).add({ n }).catch((error) => error.outcome));
      const stopped = system.stop(list);
      const result = await Promise.race([Promise.all(outcomes), nextTimer().then(() => "pending")]);
      release();
      await stopped;
      return result;
    },
    expected: numbers(3).map(() => "not-delivered"),
  },
  "an ask removes its listener from a signal, although an earlier request has ended with such an ask": {
    async run(system) {
      const list = ask(system.spawn(() => new List()));
      const { signal } = new AbortController();
      let isRemoved = false;
      signal.removeEventListener = () => isRemoved = true;
      await list.add({ n: 1 }, { signal });
      await nextTimer();
      await list.add({ n: 2 }, { signal: new AbortController().signal });
      return isRemoved;
    },
    expected: true,
  },
  "an unhandled rejection is reported for its actor, and a handled one is not": {
    needsNode: true,
    async run() {
      const reports: string[] = [];
      await using system = new ActorSystem({
        onUnobservedFailure: ({ addr, error }) => reports.push(`${addr.id}: ${error}`),
      });
      const list = ask(system.spawn(() => new List(), { name: "list" }));
      const action = async (): Promise<void> => {
        // deno-lint-ignore require-await -- The returned promise gets its handler only a microtask later.
        await (async () => Promise.reject(new Error("Handled")))().catch(String);
        Promise.reject(new Error("Forgotten"));
      };
      await list.act({ action });
      await nextTimer();
      return reports;
    },
    expected: ["/list: Error: Forgotten"],
  },
  "whenStarted() waits for a slow start": {
    async run(system) {
      let isStarted = false;
      class Slow extends MethodActor {
        override async started(ctx: ContextOf<Slow>): Promise<void> {
          await ctx.sleep(10);
          isStarted = true;
        }
      }
      await whenStarted(system.spawn(() => new Slow()));
      return isStarted;
    },
    expected: true,
  },
  "whenIdle() waits for the backlog": {
    async run(system) {
      const list = system.spawn(() => new List());
      let handled = 0;
      for (const _ of numbers(5)) await tell(list).act({ action: (ctx) => ctx.sleep(2).then(() => handled++) });
      return { isIdle: await whenIdle(list), handled };
    },
    expected: { isIdle: true, handled: 5 },
  },
  "a mailbox accepts as many messages as its capacity": {
    run: (system) => fill(system.spawn(() => new List(), { capacity: 3 })),
    expected: { accepted: 3, handled: 3 },
  },
  "a mailbox counts fractional sizes": {
    run: (system) => fill(system.spawn(() => new List(), { mailbox: { highWaterMark: 2.5, size: () => 0.25 } })),
    expected: { accepted: 10, handled: 10 },
  },
  "an unbounded mailbox accepts every message": {
    run: (system) => fill(system.spawn(() => new List(), { capacity: Infinity })),
    expected: { accepted: 1_000, handled: 1_000 },
  },
  "a busy request does not stall later ones": {
    async run(system) {
      const list = ask(system.spawn(() => new List()));
      for (const n of numbers(5_000)) await list.add({ n });
      return (await list.items()).length;
    },
    expected: 5_000,
  },
  "busy actors do not starve a timer": {
    async run(system) {
      const list = ask(system.spawn(() => new List()));
      let hasFired = false;
      setTimeout(() => hasFired = true, 10);
      for (let n = 0; n < 200_000 && !hasFired; n++) await list.items();
      return hasFired;
    },
    expected: true,
  },
  "after a static import, a lazy one works inside the application's async context": {
    needsNode: true,
    run() {
      const { AsyncLocalStorage } = globalThis.process.getBuiltinModule("node:async_hooks");
      return new AsyncLocalStorage().run("user", async () => {
        const cinema = await import("@cinema/cinema");
        await using system = new cinema.ActorSystem();
        return await ask(system.spawn(() => new List())).add({ n: 1 });
      });
    },
    expected: 1,
  },
  "a yield resolves, although an earlier request has ended during its own": {
    async run() {
      await systemClock.yield();
      // The scheduler yields like this while its actors are busy.
      for (const _ of numbers(10)) systemClock.yield().then(systemClock.yield).then(systemClock.yield);
      return "resolved";
    },
    expected: "resolved",
  },
  "the client calls and reads live values over a WebSocket": clientCheck({}),
  "the client calls and reads live values over HTTP": clientCheck({ transport: httpTransport }),
};
