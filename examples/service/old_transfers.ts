/**
 * Finishes the transfers that started before wallets had entries. A new service has none: delete this file, and its
 * import and the option `older` in wallets.ts.
 *
 * @module
 */

import { ask, Rejection } from "@cinema/cinema";
import type { WorkflowContext } from "@cinema/cinema/durable";
import { type Transfer, Wallets } from "./wallets.ts";

/** Version "0" of a transfer. */
export async function oldTransfer(transfer: Transfer, { sleep, step }: WorkflowContext<Transfer>): Promise<void> {
  const { from, to, cents, delayMs } = transfer;
  if (delayMs > 0) await sleep(delayMs);
  await step("withdraw", ({ at }) => ask(at(Wallets, from)).withdraw({ cents }), {
    undo: (balance, { at }) => balance === undefined ? hold() : ask(at(Wallets, from)).deposit({ cents }),
  });
  await step("deposit", ({ at }) => ask(at(Wallets, to)).deposit({ cents }), {
    undo: (balance, { at }) => balance === undefined ? hold() : ask(at(Wallets, to)).withdraw({ cents }),
  });
}

/** Without a result or an entry, only an operator can tell whether a step has moved the money. */
function hold(): never {
  throw new Rejection("This step may not have moved the money: if it has, move it back, and then skip this undo");
}
