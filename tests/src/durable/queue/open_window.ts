// Makes queues pre-admit jobs even in a small, slow test. Normally that needs many short jobs.

import { SlotDispatcher } from "../../../../src/durable/queue/slot_dispatcher.ts";

/** Until it is disposed of, every queue behaves as if `ends` jobs had just ended. */
export function forceWindow(ends = 10): Disposable {
  const { countRecentEnds } = SlotDispatcher.prototype;
  SlotDispatcher.prototype.countRecentEnds = () => ends;
  return { [Symbol.dispose]: () => void (SlotDispatcher.prototype.countRecentEnds = countRecentEnds) };
}
