import { PassThrough } from "node:stream";
import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, LateReply, MethodActor } from "../../../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  workflow,
} from "../../../../../src/durable/mod.ts";
import { asAbortReason, isOwnAbort, newAbortReason } from "../../../../../src/actor/runtime/reporting/own_aborts.ts";
import { ignore } from "../../../../../src/base/waiting/ignore.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";

/** Passes a signal to a stream of Node.js that has no listener for `error`. An uncaught event fails the test. */
async function assertAbortIsMuted(run: (open: (signal: AbortSignal) => void) => Promise<unknown>): Promise<void> {
  using log = recordLog();
  const closed = Promise.withResolvers<PassThrough>();
  await run((signal) => {
    const stream = new PassThrough({ signal });
    stream.on("close", () => closed.resolve(stream));
    // Work that was started ahead, and that nothing awaits.
    new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason))).then(ignore("Unreached"));
  });
  const { errored } = await closed.promise;
  await new Promise((resolve) => setTimeout(resolve));
  const warnings = log.records.filter(({ code }) => code === "uncaught-abort");
  assertEquals({ error: errored?.name, warnings }, { error: "AbortError", warnings: [] });
}

test("the abort of an actor's ctx.signal is no uncaught error", async () => {
  await assertAbortIsMuted(async (open) => {
    class Reader extends MethodActor {
      read(_: object, ctx: ContextOf<Reader>): void {
        open(ctx.signal);
      }
    }
    await using system = new ActorSystem();
    await ask(system.spawn(() => new Reader())).read();
  });
});

test("the abort of a LateReply's signal is no uncaught error", async () => {
  await assertAbortIsMuted(async (open) => {
    class Reader extends MethodActor {
      read(): LateReply {
        const reply = new LateReply();
        open(reply.signal);
        return reply;
      }
    }
    await using system = new ActorSystem();
    await ask(system.spawn(() => new Reader())).read({}, { timeout: 20 }).catch(ignore("The timeout is meant"));
  });
});

test("the abort of a durable handler's signal is no uncaught error", async () => {
  await assertAbortIsMuted(async (open) => {
    class Reader extends DurableMethodActor<object> {
      async read(_: object, ctx: DurableContextOf<Reader>): Promise<void> {
        open(ctx.signal);
        await Promise.resolve();
      }
    }
    await using entities = await Entities.open();
    const Readers = entity<Reader>("aborted reader");
    entities.host(Readers, () => new Reader({}));
    await ask(entities.at(Readers, "a")).read();
  });
});

test("the abort of a step's signal is no uncaught error", async () => {
  await assertAbortIsMuted(async (open) => {
    const reading = workflow("aborted reading", async (_: null, ctx) => {
      await ctx.step("read", ({ signal }) => new Promise(() => open(signal)), { timeout: 20, tries: 1 });
    });
    await using entities = await Entities.open();
    entities.host(reading);
    await entities.at(reading, "a").start(null);
    await entities.at(reading, "a").result().catch(ignore("The timeout is meant"));
  });
});

test("outside of actors, isOwnAbort() leaves the program's own errors and aborts to the runtime", () => {
  const reason = newAbortReason("Stopped");
  const ofNode = Object.assign(new Error("Aborted", { cause: asAbortReason(new Error(), "actor") }), {
    name: "AbortError",
  });
  assertEquals(
    {
      reason: isOwnAbort(reason, "rejection"),
      foreign: isOwnAbort(new DOMException("Stopped", "AbortError"), "exception"),
      wrapped: isOwnAbort(new Error("The export has failed", { cause: reason }), "exception"),
      emitted: isOwnAbort(ofNode, "exception"),
      awaited: isOwnAbort(ofNode, "rejection"),
    },
    { reason: true, foreign: false, wrapped: false, emitted: true, awaited: false },
  );
});
