/**
 * A thread module whose actors have an interval, which also tells the next thread.
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor } from "../../../mod.ts";
import { type ThreadContext, type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { type Protocol, protocol } from "../../../remote/mod.ts";

/** For each thread, how often its actor has worked. */
type Data = Int32Array;

class Poller extends MethodActor {
  readonly #thread: ThreadContext<Data>;

  constructor(thread: ThreadContext<Data>) {
    super();
    this.#thread = thread;
  }

  override started(ctx: ContextOf<Poller>): void {
    ctx.runInterval(50, { type: "poll" });
  }

  async poll(_: object, ctx: ContextOf<Poller>): Promise<void> {
    const { client, count, index } = this.#thread;
    client.remoteAddr(`poller-${(index + 1) % count}`, Polling).doSend({ type: "work" });
    await ctx.sleep(40);
  }

  work(): void {
    Atomics.add(this.#thread.data, this.#thread.index, 1);
  }
}

const Polling: Protocol<MessagesOf<Poller>> = protocol(Poller, ["poll", "work"]);

export const Pollers: ThreadModule<Data> = threadModule<Data>(import.meta.url, (thread) => {
  const { index, node, system } = thread;
  const poller = system.spawn(() => new Poller(thread));
  node.register(`poller-${index}`, poller, Polling);
});
