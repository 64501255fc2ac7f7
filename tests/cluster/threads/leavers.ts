/**
 * A thread module whose two threads leave at the same moment, each with a first tell to the other on its way.
 * @module
 */

import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { Desk, DeskProtocol, Gates } from "../../support/desk.ts";

export const Leavers: ThreadModule<Int32Array> = threadModule<Int32Array>(import.meta.url, (thread) => {
  const { client, data: arrivals, index, node, system, use } = thread;
  node.register(`desk-${index}`, system.spawn(() => new Desk([], new Gates())), DeskProtocol);
  use({
    [Symbol.dispose]() {
      // The wait blocks the thread, so that it begins its leave before it hears of the other's.
      if (Atomics.add(arrivals, 0, 1) === 0) Atomics.wait(arrivals, 0, 1);
      else Atomics.notify(arrivals, 0);
      client.remoteAddr(`desk-${1 - index}`, DeskProtocol).trySend({ type: "note", n: index });
    },
  });
});
