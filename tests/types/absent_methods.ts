// The hints for `stop`, `spawn` and `subscribe` leave a program free to have methods of those names.

import type { Addr, AnyMessage, Context } from "../../mod.ts";
import type { EntityRef } from "../../src/durable/mod.ts";

export function fitOptionalMethods(addr: Addr<AnyMessage>, ctx: Context<AnyMessage>, ref: EntityRef<AnyMessage>): void {
  addr satisfies { id: string; stop?(): void };
  ctx satisfies { stop(): void; spawn?: (count: number) => string };
  ref satisfies { send: unknown; subscribe?(run: (value: number) => void): () => void };
}

export interface Stoppable extends Addr<AnyMessage> {
  stop(why: string): Promise<void>;
}

export function callOwnMethod(addr: Addr<AnyMessage> & { stop(): number }): number {
  return addr.stop();
}
