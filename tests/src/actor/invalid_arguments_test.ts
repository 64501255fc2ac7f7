import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Actor, ActorSystem, type Context, type Message, SupervisorStrategy } from "../../../mod.ts";

interface Go extends Message<string> {
  type: "go";
}

class Goer extends Actor<Go> {
  go(): string {
    return "gone";
  }
}

/** Gives its context away. */
class Kept extends Actor {
  readonly #give: (ctx: Context<never>) => void;
  constructor(give: (ctx: Context<never>) => void) {
    super();
    this.#give = give;
  }
  override started(ctx: Context<never>): void {
    this.#give(ctx);
  }
}

Deno.test("a name, timeout or address of the wrong type throws TypeError or RangeError", async () => {
  await using system = new ActorSystem();
  const wrong = { name: 5 as never };
  assertThrows(() => system.spawn(() => new Goer(), wrong), TypeError, "it must be a non-empty string");
  await assertRejects(() => system.stop(null as never), TypeError, "it is not an actor of this system");
  const addr = system.spawn(() => new Goer());
  await assertRejects(() => addr.send({ type: "go" }, { timeout: "5" as never }), RangeError);
  assertThrows(() => new ActorSystem({ askTimeout: "5" as never }), RangeError, '"5" as askTimeout');
  assertThrows(() => SupervisorStrategy.restart(1, "5" as never), RangeError, '"5" as withinMs');
  const context = Promise.withResolvers<Context<never>>();
  system.spawn(() => new Kept(context.resolve));
  const ctx = await context.promise;
  assertThrows(() => ctx.sleep("5" as never), RangeError, '"5" as ms');
  assertThrows(() => ctx.runLater("5" as never, {} as never), RangeError, '"5" as ms');
  assertThrows(() => ctx.runInterval("5" as never, {} as never), RangeError, '"5" as ms');
});

Deno.test("send() and doSend() accept a null signal", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Goer());
  const options = { signal: null as never };
  assertEquals(await addr.send({ type: "go" }, options), "gone");
  assertEquals(await addr.doSend({ type: "go" }, options), "sent");
});
