// A connection that an attached listener has accepted, but that no callback gets, is closed.

import { assertEquals } from "@std/assert";
import { type Addr, SupervisorStrategy } from "../../../mod.ts";
import { act, boom, type Do, Stage } from "../../support/scripted.ts";

type Ending = (stage: Stage, addr: Addr<Do>) => unknown;
const restart: Ending = (_, addr) => addr.doSend(act(boom));
const stop: Ending = (stage, addr) => stage.system.stop(addr);

const LISTENER = { addr: {}, accept() {}, unref() {} };

interface Setup {
  /** The members by which a source is taken for a listener. */
  readonly members?: object;
  readonly dispose: () => void;
  readonly end: Ending;
}

/** Ends an actor's incarnation while an item waits behind a handler. Returns how often the source was cancelled. */
async function dropItem(stage: Stage, { members = LISTENER, dispose, end }: Setup): Promise<number> {
  let cancels = 0;
  let source!: ReadableStreamDefaultController<Disposable>;
  const stream = new ReadableStream<Disposable>({
    start: (controller) => void (source = controller),
    cancel: () => void cancels++,
  });
  const addr = await stage.spawn(
    "server",
    {
      started(ctx) {
        if (ctx.restarts === 0) ctx.addStream(Object.assign(stream, members), { item: () => {} });
      },
    },
    { strategy: SupervisorStrategy.restart(3, 10_000) },
  );
  const busy = Promise.withResolvers<void>();
  addr.doSend(act(() => busy.promise));
  await stage.clock.settle();
  end(stage, addr);
  source.enqueue({ [Symbol.dispose]: dispose });
  await stage.clock.settle();
  busy.resolve();
  await stage.clock.advance(1_000);
  return cancels;
}

for (const [name, end] of Object.entries({ restart, stop })) {
  Deno.test(`a ${name} closes the connection that waits for its turn`, { permissions: "none" }, async () => {
    await using stage = new Stage();
    let closes = 0;
    await dropItem(stage, { end, dispose: () => closes++ });
    assertEquals(closes, 1);
  });
}

Deno.test(
  "a dropped connection is closed even if the events have a reader",
  { permissions: "none" },
  async () => {
    const closes = { restart: 0, stop: 0 };
    for (const [name, end] of [["restart", restart], ["stop", stop]] as const) {
      await using stage = new Stage();
      const { events } = stage.system;
      await dropItem(stage, { end, dispose: () => closes[name]++ });
      await events.cancel();
    }
    assertEquals(closes, { restart: 1, stop: 1 });
  },
);

Deno.test("a dropped item is not disposed of if its source is no Deno listener", { permissions: "none" }, async () => {
  for (const members of [{}, { addr: {}, unref() {} }, { accept() {}, unref() {} }, { addr: {}, accept() {} }]) {
    await using stage = new Stage();
    let closes = 0;
    await dropItem(stage, { members, end: stop, dispose: () => closes++ });
    assertEquals(closes, 0);
  }
});

Deno.test(
  "a connection that throws at its close is reported, and its listener ends",
  { permissions: "none" },
  async () => {
    await using stage = new Stage();
    const thrown = new Error("Cannot close");
    const dispose = () => {
      throw thrown;
    };
    const cancels = await dropItem(stage, { end: stop, dispose });
    assertEquals({ cancels, errors: stage.unobserved.map(({ error }) => error) }, { cancels: 1, errors: [thrown] });
  },
);
