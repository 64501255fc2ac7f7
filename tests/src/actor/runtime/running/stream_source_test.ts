import { assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { PassThrough } from "node:stream";
import { ActorFailedError } from "../../../../../mod.ts";
import { act, boom, Stage } from "../../../../support/scripted.ts";

Deno.test("addStream reads an async generator one item at a time, to its end or its error", async () => {
  for (const end of ["finished", "Error: boom"]) {
    await using stage = new Stage();
    const log: string[] = [];
    const numbers = async function* () {
      for (const n of [1, 2]) yield (log.push(`made ${n}`), n);
      if (end !== "finished") boom();
    };
    await stage.spawn("a", {
      started: (ctx) =>
        ctx.addStream(numbers(), {
          item: (n) => ctx.sleep(10).then(() => log.push(`handled ${n}`)),
          finished: () => log.push("finished"),
          failed: (error) => log.push(`${error}`),
        }),
    });
    await stage.clock.advance(20);
    assertEquals(log, ["made 1", "handled 1", "made 2", "handled 2", end]);
  }
});

Deno.test("stopping an actor closes its attached generator and destroys an idle Node.js stream", async () => {
  await using stage = new Stage();
  let isReleased = false;
  async function* endless() {
    try {
      for (;;) yield 1;
    } finally {
      isReleased = true;
    }
  }
  const socket = new PassThrough();
  const addr = await stage.spawn("a", {
    started: (ctx) => {
      ctx.addStream(socket, { item: () => {} });
      ctx.addStream(endless(), { item: () => ctx.sleep(10) });
    },
  });
  await stage.system.stop(addr);
  await stage.clock.settle();
  await stage.clock.settle();
  assertEquals([isReleased, socket.destroyed, stage.unobserved], [true, true, []]);
});

Deno.test("addStream refuses what is neither a stream nor an async iterable", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const wrong = act((ctx) => ctx.addStream([1] as never, { item: () => {} }));
  assertInstanceOf((await assertRejects(() => addr.send(wrong), ActorFailedError)).cause, TypeError);
});

Deno.test("an attached listener survives the errors that a peer causes, and no others", async () => {
  const { ConnectionAborted, ConnectionReset, NotConnected, PermissionDenied } = Deno.errors;
  const outcomes = [new NotConnected(), 1, new ConnectionAborted(), new ConnectionReset(), 2, new PermissionDenied()];
  const listener = {
    addr: {},
    accept: () => outcomes[0] instanceof Error ? Promise.reject(outcomes.shift()) : Promise.resolve(outcomes.shift()),
    next: async () => ({ value: await listener.accept() }),
    [Symbol.asyncIterator]: () => listener,
  };
  async function* socket() {
    yield "bytes";
    throw new ConnectionReset();
  }
  await using stage = new Stage();
  const log: unknown[] = [];
  for (const [name, source] of Object.entries({ listener, socket: socket() })) {
    await stage.spawn(name, {
      started: (ctx) =>
        ctx.addStream<unknown>(source, {
          item: (item) => log.push(item),
          failed: (error) => log.push((error as Error).name),
        }),
    });
  }
  assertEquals(log, [1, 2, "PermissionDenied", "bytes", "ConnectionReset"]);
});

Deno.test("a broken source that has accept, but is no listener, fails at its first error", async () => {
  const errors = [new Deno.errors.ConnectionReset(), new Error("It was read again")];
  const session = {
    accept: () => Promise.reject(errors.shift()),
    next: () => session.accept(),
    [Symbol.asyncIterator]: () => session,
  };
  await using stage = new Stage();
  const failed = (error: unknown) => stage.log.push((error as Error).name);
  await stage.spawn("tunnel", { started: (ctx) => ctx.addStream(session, { item: () => {}, failed }) });
  assertEquals(stage.log, ["+tunnel", "ConnectionReset"]);
});
