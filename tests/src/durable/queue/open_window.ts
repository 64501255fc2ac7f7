// Lets a few slow jobs go ahead, as only many quick ones do.

import { SlotDesk } from "../../../../src/durable/queue/slot_desk.ts";

/** Until it is disposed of, every queue behaves as if `ends` jobs had just ended. */
export function forceWindow(ends = 10): Disposable {
  const { countRecentEnds } = SlotDesk.prototype;
  SlotDesk.prototype.countRecentEnds = () => ends;
  return { [Symbol.dispose]: () => void (SlotDesk.prototype.countRecentEnds = countRecentEnds) };
}
