// Addresses and contexts have no `stop`, `spawn` or `subscribe` that exists only as a type.

import type { ActorSystem, Addr, AnyMessage, Context } from "../../mod.ts";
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

export function narrowByIn(
  parent: ActorSystem | Context<never>,
  part: Addr<never> | { stop(): void },
  source: EntityRef<never> | { subscribe(): void },
): void {
  if ("spawn" in parent) parent satisfies ActorSystem;
  if ("stop" in part) part.stop();
  if ("subscribe" in source) source.subscribe();
}
