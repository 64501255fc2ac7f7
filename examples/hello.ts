/**
 * Hello: an actor, a message and a reply.
 *
 * Run it, without any permission:
 *
 *     deno run examples/hello.ts
 *
 * It prints:
 *
 *     Hello, Cinema! You are number 2.
 *
 * @module
 */

import { ActorSystem, ask, MethodActor, tell } from "@cinema/cinema";

/** Each public method is a message. Only the actor uses its state, so it needs no locks. */
class Greeter extends MethodActor {
  #greeted = 0;

  greet({ name }: { name: string }): string {
    this.#greeted++;
    return `Hello, ${name}! You are number ${this.#greeted}.`;
  }
}

await using system = new ActorSystem();
const greeter = system.spawn(() => new Greeter());

// Fire and forget: waits for room in the mailbox, not for the handler.
await tell(greeter).greet({ name: "World" });

// Request and response: the type of the reply follows from the method.
const reply = await ask(greeter).greet({ name: "Cinema" });
console.log(reply);
