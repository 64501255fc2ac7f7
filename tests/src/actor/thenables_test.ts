// A query builder sends its query at each call of `then`, so Cinema calls it once, wherever it accepts a promise.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, LateReply, Rejection } from "../../../mod.ts";
import { type Database, DurableMethodActor, Entities, entity } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, type Script, Scripted } from "../../support/scripted.ts";
import { at, type Code, Jobs } from "../workflow/jobs.ts";

const QUERY_MS = 2_000;

interface World {
  readonly system: ActorSystem;
  readonly entities: Entities;
  /** Builds a query, which is typed as a promise so that it fits everywhere. */
  readonly query: () => Promise<never>;
  readonly timeout: number;
}

/** Begins work that is given a query, and returns the function that cancels it. */
type Place = (world: World) => () => Promise<unknown>;

const quietly = (promise: Promise<unknown>) => promise.catch((error) => error);

function inActor(script: (world: World) => Script, run?: (world: World) => Parameters<typeof act>[0]): Place {
  return (world) => {
    const { system, timeout } = world;
    const addr = system.spawn(() => new Scripted(script(world)), { handlerTimeout: timeout, stopTimeout: 100 });
    if (run !== undefined) quietly(addr.send(act(run(world)), { timeout }));
    return () => system.stop(addr);
  };
}

function inWorkflow(code: (world: World) => Code, hooks: (world: World) => object = () => ({})): Place {
  return (world) => {
    world.entities.host(Jobs, code(world), hooks(world));
    quietly(at(world.entities).start(1));
    return () => at(world.entities).cancel();
  };
}

const limited = ({ timeout }: World) => ({ timeout, tries: 1, abortOnCancel: true }) as const;
const fake: Database<null> = (run) => run(null);
const none = () => ({});

const PLACES: Record<string, Place> = {
  "a handler": inActor(none, ({ query }) => query),
  "started": inActor(({ query }) => ({ started: query })),
  "stopped": inActor(({ query }) => ({ stopped: query }), () => (ctx) => ctx.stop()),
  "terminated": inActor(({ query }) => ({ terminated: query }), ({ system }) => (ctx) => {
    system.stop(ctx.spawnChild(() => new Scripted()));
  }),
  "pipeToSelf": inActor(none, ({ query }) => (ctx) => ctx.pipeToSelf(query(), () => act(() => {}))),
  "a late reply": inActor(none, ({ query }) => () => {
    const reply = new LateReply<unknown>();
    reply.resolve(query());
    return reply;
  }),
  "a stream's item": inActor(none, ({ query }) => (ctx) => {
    ctx.addStream(ReadableStream.from([1]), { item: query });
  }),
  "a stream's end": inActor(none, ({ query }) => (ctx) => {
    ctx.addStream(ReadableStream.from([]), { item: () => {}, finished: query });
  }),
  "a durable handler": ({ entities, query, timeout }) => {
    class Reader extends DurableMethodActor<object> {
      read(): Promise<void> {
        return query();
      }
    }
    const Readers = entity<Reader>("reader");
    entities.host(Readers, () => new Reader({}));
    const cancel = new AbortController();
    quietly(ask(entities.at(Readers, "a")).read({}, { timeout, signal: cancel.signal }));
    return () => Promise.resolve(cancel.abort());
  },
  "a step": inWorkflow((world) => (_, { step }) => step("query", world.query, limited(world))),
  "a step with an undo": inWorkflow((world) => (_, { step }) =>
    step("query", world.query, { ...limited(world), undo: () => {} })
  ),
  "a step with output": inWorkflow((world) => (_, { step }) =>
    step("query", ({ output }) => output && world.query(), limited(world))
  ),
  "an undo": inWorkflow((world) => async (_, { step }) => {
    await step("first", () => 1, { timeout: world.timeout, undo: world.query });
    throw new Rejection("No");
  }),
  "a transaction": inWorkflow((world) => (_, { transaction }) =>
    transaction("query", fake, world.query, limited(world))
  ),
  "a transaction's database": inWorkflow((world) => (_, { transaction }) =>
    transaction("query", (run) => (quietly(run(null)), world.query()), () => 1, limited(world))
  ),
  "a hook around steps": inWorkflow(
    (world) => (_, { step }) => step("query", () => 1, limited(world)),
    ({ query }) => ({ steps: { around: query } }),
  ),
  "a step inside a hook": inWorkflow(
    (world) => (_, { step }) => step("query", world.query, limited(world)),
    () => ({ steps: { around: (_: unknown, run: () => unknown) => run() } }),
  ),
};

for (const [name, place] of Object.entries(PLACES)) {
  test(`a lazy thenable from ${name} runs once, despite a timeout, cancel or close`, async () => {
    using _log = recordLog();
    for (const ending of ["result", "error", "timeout", "cancel", "close"]) {
      const clock = new ManualClock();
      const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
      const entities = await Entities.open(system, { store: new AuditedStore() });
      const sends: number[] = [];
      const query = () => {
        const index = sends.push(0) - 1;
        const then = (resolve?: () => void, reject?: (error: Error) => void) => {
          sends[index]!++;
          const sent = new Promise<void>((resolve, reject) =>
            clock.schedule(QUERY_MS, () => ending === "error" ? reject(new Error("Deadlock")) : resolve())
          );
          return sent.then(resolve, reject);
        };
        return { then } as Promise<never>;
      };
      const cancel = place({ system, entities, query, timeout: ending === "timeout" ? 500 : 60_000 });
      await clock.advance(100);
      if (ending === "cancel") quietly(cancel());
      if (ending !== "close") await clock.advance(3 * QUERY_MS);
      const closed = entities.close({ timeout: 100 }).then(() => system.shutdown());
      await clock.advance(60_000);
      await closed;
      assertEquals([ending, new Set(sends)], [ending, new Set([1])]);
    }
  });
}

for (const variant of ["plain", "with output", "inside a hook"]) {
  test(`parallel steps that share a query builder each run their own query: ${variant}`, async () => {
    await using entities = await Entities.open();
    const query = { page: 0, then: (resolve: (page: number) => void) => resolve(query.page) };
    const code: Code = (_, { step }) =>
      Promise.all([1, 2, 3].map((page) =>
        step(`page ${page}`, (ctx) => {
          if (variant === "with output") ctx.output.getWriter();
          return Object.assign(query, { page }) as unknown as Promise<number>;
        })
      ));
    entities.host(Jobs, code, variant === "inside a hook" ? { steps: { around: (_, run) => run() } } : {});
    await at(entities).start(1);
    assertEquals(await at(entities).result(), [1, 2, 3]);
  });
}
