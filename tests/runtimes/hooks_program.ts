// Hooks and concurrent work depend on the async contexts and the unhandled rejections of each runtime.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { ActorSystem, around, ask, type ContextOf, currentMeta, MethodActor, Rejection } from "@cinema/cinema";
import { SupervisorStrategy, tell, withMeta } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, MemoryStore } from "@cinema/cinema/durable";

const scope = new AsyncLocalStorage<string>();
const look = (): string => `${currentMeta().requestId} ${scope.getStore()}`;

class Chat extends MethodActor {
  answer({ fails }: { fails?: boolean }, ctx: ContextOf<Chat>) {
    return ctx.concurrently(async () => {
      // The ask to its own actor would be a deadlock in a plain handler.
      await ask(ctx.address).ping();
      if (fails) throw new Error("Broken");
      return look();
    });
  }
  ping(): void {}
}

class Stored extends DurableMethodActor<{ count: number }> {
  now(): string {
    this.state.count++;
    return look();
  }
  async later(): Promise<string> {
    await new Promise((resolve) => setTimeout(resolve, 1));
    return this.now();
  }
}

const reported: string[] = [];
const system = new ActorSystem({ onUnobservedFailure: ({ error }) => void reported.push(String(error)) });
around(system, async ({ meta }, run) => {
  await undefined;
  if (meta.requestId === "refused") throw new Rejection("Forbidden");
  return await scope.run(`scope-${meta.requestId}`, run);
});
const entities = await Entities.open(system, { store: new MemoryStore() });
const Stores = entity<Stored>("stored");
entities.host(Stores, () => new Stored({ count: 0 }));
const chat = system.spawn(() => new Chat(), { strategy: SupervisorStrategy.resume });
const stored = ask(entities.at(Stores, "a"));
for (const call of [() => ask(chat).answer(), () => stored.now(), () => stored.later()]) {
  const replies = ["1", "refused", "2"].map((requestId) => withMeta({ requestId }, call).catch(({ name }) => name));
  assert.deepEqual(await Promise.all(replies), ["1 scope-1", "Rejection", "2 scope-2"]);
}
await tell(chat).answer({ fails: true });
await system.shutdown();
console.log(reported.join());
