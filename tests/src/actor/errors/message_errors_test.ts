import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ActorSystem, MailboxClosedError, SupervisorStrategy } from "../../../../mod.ts";
import { act, boom, Scripted, Stage } from "../../../support/scripted.ts";

const { restart } = SupervisorStrategy;
const who = act(({ id }) => id);

const nothing = act(() => {});

Deno.test("MailboxClosedError says that a failure ended the actor, for queued and later asks", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: restart(0, 1_000) });
  addr.trySend(act(boom));
  for (const _ of ["queued", "later"]) {
    await assertRejects(() => addr.send(who), MailboxClosedError, "after a failure (restart-limit)");
  }
});

Deno.test("errors after disposal mention `await using`, unless shutdown() was called explicitly", async () => {
  for (const isShutDown of [false, true]) {
    const dropped = Promise.withResolvers<unknown>();
    const system = new ActorSystem({ onUnobservedFailure: ({ error }) => dropped.resolve(error) });
    const spawn = () => system.spawn(() => new Scripted({}));
    const addr = spawn();
    if (isShutDown) await system.shutdown();
    await system[Symbol.asyncDispose]();
    await addr.doSend(nothing);
    const errors = [await assertRejects(() => addr.send(nothing)), await dropped.promise, assertThrows(spawn)];
    for (const error of errors) assertEquals(`${error}`.includes("await using"), !isShutDown, `${error}`);
  }
});
