// Attached streams of Node.js, whose `error` event ends the process if it has no listener.

import { EventEmitter, on } from "node:events";
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { assert, assertEquals } from "@std/assert";
import { ActorSystem, type ContextOf, MethodActor, type StreamHandler } from "../../../mod.ts";
import { test } from "../../support/pure.ts";

/** Spawns an actor that attaches `source`, and resolves when it has done so. */
async function attach(system: ActorSystem, source: AsyncIterable<unknown>, handler?: Partial<StreamHandler<unknown>>) {
  const attached = Promise.withResolvers<void>();
  class Reader extends MethodActor {
    override started(ctx: ContextOf<Reader>): void {
      ctx.addStream(source, { item() {}, ...handler });
      attached.resolve();
    }
  }
  const reader = system.spawn(() => new Reader());
  await attached.promise;
  return reader;
}

const linesOf = (input: PassThrough) => createInterface({ input });

test("the input of an attached readline may fail after the actor has stopped", async () => {
  await using system = new ActorSystem();
  const input = new PassThrough();
  await system.stop(await attach(system, linesOf(input)));
  assert(input.emit("error", new Error("Aborted")));
});

test("the error of an attached Node.js source reaches failed(), or else fails the actor", async () => {
  await using system = new ActorSystem({ onUnobservedFailure() {} });
  const error = new Error("The disk is gone");
  for (const open of [(input: PassThrough) => input, linesOf]) {
    const inputs = { handled: new PassThrough(), unhandled: new PassThrough() };
    const failed = Promise.withResolvers<unknown>();
    await attach(system, open(inputs.handled), { failed: failed.resolve });
    const reader = await attach(system, open(inputs.unhandled));
    for (const input of Object.values(inputs)) input.destroy(error);
    assertEquals(await failed.promise, error);
    assertEquals((await reader.closed).error, error);
  }
});

test("a readline that is attached again and again collects no listeners", async () => {
  await using system = new ActorSystem();
  const lines = linesOf(new PassThrough());
  for (let count = 0; count < 20; count++) await system.stop(await attach(system, lines));
  assertEquals(lines.listenerCount("error"), 1);
});

test("an iterable with a pipe() that is no emitter can be attached", async () => {
  await using system = new ActorSystem();
  const first = Promise.withResolvers<unknown>();
  await attach(system, Object.assign(ReadableStream.from([7]), { pipe() {} }), { item: first.resolve });
  assertEquals(await first.promise, 7);
});

test("an attached emitter that is no stream keeps no listener after the actor has stopped", async () => {
  await using system = new ActorSystem();
  const feed: EventEmitter = new EventEmitter();
  await system.stop(await attach(system, Object.assign(feed, { [Symbol.asyncIterator]: () => on(feed, "item") })));
  assertEquals(feed.eventNames(), []);
});
