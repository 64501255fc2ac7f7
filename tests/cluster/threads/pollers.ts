/**
 * A thread module whose actors never run out of work, although each has gaps.
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor } from "../../../mod.ts";
import { type ThreadContext, type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { type Protocol, protocol } from "../../../remote/mod.ts";

interface Data {
  /**
   * An actor's interval, which also tells the next thread, or a server that is open until its thread disposes of it.
   */
  readonly source: "intervals" | "requests";
  /** For each thread, how often its actor has worked. */
  readonly turns: Int32Array;
}

class Poller extends MethodActor {
  readonly #thread: ThreadContext<Data>;

  constructor(thread: ThreadContext<Data>) {
    super();
    this.#thread = thread;
  }

  override started(ctx: ContextOf<Poller>): void {
    if (this.#thread.data.source === "intervals") ctx.runInterval(50, { type: "poll" });
  }

  async poll(_: object, ctx: ContextOf<Poller>): Promise<void> {
    const { client, count, index } = this.#thread;
    client.remoteAddr(`poller-${(index + 1) % count}`, Polling).doSend({ type: "work" });
    await ctx.sleep(40);
  }

  work(): void {
    Atomics.add(this.#thread.data.turns, this.#thread.index, 1);
  }
}

const Polling: Protocol<MessagesOf<Poller>> = protocol(Poller, ["poll", "work"]);

export const Pollers: ThreadModule<Data> = threadModule<Data>(import.meta.url, (thread) => {
  const { data, index, node, system, use } = thread;
  const poller = system.spawn(() => new Poller(thread));
  node.register(`poller-${index}`, poller, Polling);
  if (data.source !== "requests") return;
  let isOpen = true;
  use({ [Symbol.dispose]: () => isOpen = false });
  (async () => {
    for (; isOpen; await system.clock.yield()) poller.doSend({ type: "work" });
  })();
});
