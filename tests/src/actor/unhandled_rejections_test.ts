import { assertEquals, assertRejects } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { ActorSystem, type Context, HandlerAbandonedError } from "../../../mod.ts";
import { act, boom, type Do, Stage } from "../../support/scripted.ts";

/** The reports so far. A runtime looks for unhandled rejections between two macrotasks. */
async function reports({ clock, unobserved }: Stage): Promise<string[]> {
  await clock.settle();
  await clock.settle();
  return unobserved.splice(0).map(({ addr, error, isFatal }) => `${addr.id} ${isFatal} ${error}`);
}

const forgetters: Record<string, (ctx: Context<Do>) => unknown> = {
  "a synchronous handler": () => void Promise.resolve().then(boom),
  "a handler after an await": async (ctx) => {
    await ctx.sleep(1);
    Promise.reject(new Error("boom"));
  },
  "a handler that has long returned": (ctx) => void ctx.sleep(5).then(boom),
  "a callback of a stream": (ctx) =>
    ctx.addStream(ReadableStream.from([1]), { item: () => void ctx.sleep(1).then(boom) }),
  "a handler within a context of its own": () =>
    new AsyncLocalStorage().run(1, () => void Promise.resolve().then(boom)),
};
for (const [name, forget] of Object.entries(forgetters)) {
  Deno.test(`an unhandled rejection in ${name} is reported with its actor's name, and the actor keeps running`, async () => {
    await using stage = new Stage();
    const [before, addr, after] = [await stage.spawn("before"), await stage.spawn("a"), await stage.spawn("after")];
    before.trySend(act((ctx) => ctx.sleep(1)));
    addr.trySend(act(forget));
    after.trySend(act(() => {}));
    await stage.clock.advance(10);
    assertEquals(await reports(stage), ["/a false Error: boom"]);
    assertEquals(await addr.send(act((ctx) => ctx.restarts)), 0);
  });
}

Deno.test("a rejection in a listener of ctx.signal belongs to that actor, and not to the one that stops it", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {
    started: ({ signal }) => signal.addEventListener("abort", () => void Promise.resolve().then(boom)),
  });
  await (await stage.spawn("stopper")).send(act(({ system }) => system.stop(addr)));
  assertEquals(await reports(stage), ["/a false Error: boom"]);
});

Deno.test("the program's own listeners still receive an actor's unhandled rejection", async () => {
  await using stage = new Stage();
  const heard: string[] = [];
  const onEvent = ({ reason }: PromiseRejectionEvent) => void heard.push(`event ${reason}`);
  const onProcess = (reason: unknown) => void heard.push(`process ${reason}`);
  addEventListener("unhandledrejection", onEvent);
  process.on("unhandledRejection", onProcess);
  try {
    (await stage.spawn("a")).trySend(act(forgetters["a synchronous handler"]!));
    assertEquals(await reports(stage), ["/a false Error: boom"]);
  } finally {
    removeEventListener("unhandledrejection", onEvent);
    process.off("unhandledRejection", onProcess);
  }
  assertEquals(heard, ["event Error: boom", "process Error: boom"]);
});

Deno.test("the oldest system with surviveUnhandledRejections reports a rejection that belongs to no actor", async () => {
  await using stage = new Stage();
  const heard: string[] = [];
  const open = (name: string) =>
    new ActorSystem({
      surviveUnhandledRejections: true,
      onUnobservedFailure: ({ addr, isFatal, error }) => heard.push(`${name} ${addr.id} ${isFatal} ${error}`),
    });
  await using older = open("older");
  await using _newer = open("newer");
  older.events.getReader();
  Promise.reject(new Error("one"));
  (await stage.spawn("a")).trySend(act(forgetters["a synchronous handler"]!));
  assertEquals(await reports(stage), ["/a false Error: boom"]);
  await older.shutdown();
  Promise.reject(new Error("two"));
  assertEquals(await reports(stage), []);
  assertEquals(heard, ["older (unknown) false Error: one", "newer (unknown) false Error: two"]);
});

function rejectOnAbort(signal: AbortSignal, error: () => unknown): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(error())));
}

const aborters: Record<string, (signal: AbortSignal) => Promise<unknown>> = {
  "a module of Node.js": (signal) => delay(60_000, undefined, { signal }),
  "a library that names no cause": (signal) => rejectOnAbort(signal, () => new DOMException("Aborted", "AbortError")),
  "a library that wraps it": (signal) => rejectOnAbort(signal, () => new Error("No", { cause: signal.reason })),
};
for (const [name, wait] of Object.entries(aborters)) {
  Deno.test(`an abort of ctx.signal that ${name} throws is not a failure, whether it is awaited or not`, async () => {
    await using stage = new Stage();
    const addr = await stage.spawn("a");
    addr.trySend(act(({ signal }) => void wait(signal)));
    const asked = assertRejects(() => addr.send(act(({ signal }) => wait(signal))), HandlerAbandonedError);
    await stage.clock.settle();
    await stage.system.stop(addr);
    await asked;
    assertEquals([(await addr.closed).reason, await reports(stage)], ["stopped", []]);
  });
}

Deno.test("an AbortError is a failure while ctx.signal has not aborted", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  addr.trySend(act(({ signal }) => AbortSignal.any([signal, AbortSignal.abort()]).throwIfAborted()));
  assertEquals((await addr.closed).reason, "failed");
});
