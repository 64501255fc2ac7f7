/**
 * A handler passes a message on, round a ring of actors: what it costs to wait for room, beside not waiting.
 *
 * @module
 */

import { Actor, type ActorRef, ActorSystem, type Message, type SendResult } from "@cinema/cinema";
import { compare, expectHandled, times } from "../support/compare.ts";

const HOPS = times(300_000);
const ACTORS = 100;

interface Token extends Message {
  readonly type: "token";
  /** Counts the hop, and gives the next actor until there have been enough. */
  readonly next: () => ActorRef<Token> | undefined;
}

class NotWaiting extends Actor<Token> {
  token(msg: Token): void {
    msg.next()?.doSend(msg);
  }
}

class Returning extends Actor<Token> {
  token(msg: Token): void | Promise<SendResult> {
    return msg.next()?.doSend(msg);
  }
}

class AsyncNotWaiting extends Actor<Token> {
  // deno-lint-ignore require-await -- it shows what `async` costs by itself
  async token(msg: Token): Promise<void> {
    msg.next()?.doSend(msg);
  }
}

class Awaiting extends Actor<Token> {
  async token(msg: Token): Promise<void> {
    await msg.next()?.doSend(msg);
  }
}

async function goRound(Link: new () => NotWaiting): Promise<void> {
  await using system = new ActorSystem();
  const ring = Array.from({ length: ACTORS }, () => system.spawn(() => new Link()));
  const done = Promise.withResolvers<void>();
  let hops = 0;
  await ring[0]!.doSend({ type: "token", next: () => ++hops < HOPS ? ring[hops % ACTORS] : void done.resolve() });
  await done.promise;
  expectHandled(hops, HOPS);
}

const pairs = [
  ["return doSend (floor: not waiting)", Returning, NotWaiting],
  ["await doSend (floor: not waiting, in an async handler)", Awaiting, AsyncNotWaiting],
  ["await doSend (floor: not waiting, in a plain handler)", Awaiting, NotWaiting],
] as const;
for (const [name, Link, Floor] of pairs) {
  compare({
    name: `forward: ${name}`,
    operations: HOPS,
    unit: `hops, ${Link === Returning ? "returned" : "awaited"}`,
    floor: () => goRound(Floor),
    cinema: () => goRound(Link),
  });
}
