/**
 * The message from the shop to the warehouse, and its wire format. It is declared here, because the shop does not
 * import the warehouse's code.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";

/** Takes an item out of the stock. The reply is its price in cents. */
export interface Reserve extends Message<number> {
  readonly type: "reserve";
  readonly item: string;
}

/** The wire format. */
export const StockProtocol: Protocol<Reserve> = protocol({
  reserve: { name: "Reserve", request: json(), reply: json() },
});
