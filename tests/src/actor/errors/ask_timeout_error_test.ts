import { assertMatch, assertRejects } from "@std/assert";
import { type Addr, AskTimeoutError, SupervisorStrategy } from "../../../../mod.ts";
import { act, boom, type Do, hang, Stage } from "../../../support/scripted.ts";

const { restart } = SupervisorStrategy;
const who = act(({ id }) => id);

const nothing = act(() => {});

Deno.test("an ask timeout error names an ask cycle, a restart or an unfinished started() as its cause", async () => {
  await using stage = new Stage();
  const [user, room] = [await stage.spawn("user"), await stage.spawn("room")];
  const restarting = await stage.spawn("r", {}, { strategy: restart(1, 60_000, { backoff: 10_000 }) });
  const starting = await stage.spawn("s", { started: (ctx) => ctx.sleep(10_000) });
  restarting.trySend(act(boom));
  const join = act(() => room.send(act(() => user.send(who))));
  const asks = [user.send(join), restarting.send(who), starting.send(who)];
  const errors = Promise.all(asks.map((asked) => assertRejects(() => asked, AskTimeoutError)));
  await stage.clock.advance(5_000);
  const [cycle, restarts, starts] = await errors;
  assertMatch(cycle!.message, /in a cycle: (\/user -> \/room -> \/user|\/room -> \/user -> \/room)\./);
  assertMatch(restarts!.message, /The actor is restarting$/);
  assertMatch(starts!.message, /Its started hook has not finished$/);
});

Deno.test("an ask that times out names the handler that is ahead of it, and the senders that wait for room", async () => {
  await using stage = new Stage();
  const timeOut = async (addr: Addr<Do>, message = nothing): Promise<string> => {
    const failure = addr.send(message, { timeout: 100 }).catch(({ message }) => message);
    await stage.clock.advance(100);
    return await failure as string;
  };
  const slow = await stage.spawn("slow", {}, { capacity: 1 });
  assertMatch(await timeOut(slow, act(hang)), /a handler has run for 100 ms$/);
  assertMatch(await timeOut(slow), /200 ms\. The running handler is that of "do"$/);
  assertMatch(await timeOut(slow), /"do"\. 1 sender waits for room in its mailbox$/);
  const reader = await stage.spawn("reader", {
    started: (ctx) => void ctx.addStream(ReadableStream.from([1]), { item: hang }),
  });
  assertMatch(await timeOut(reader), /100 ms\. The running handler is a callback of addStream$/);
  assertMatch(
    await timeOut(await stage.spawn("new", { started: hang })),
    /100 ms\. Its started hook has not finished$/,
  );
});
