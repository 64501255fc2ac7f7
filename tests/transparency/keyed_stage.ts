/**
 * A stage whose actors are in-memory actors by key.
 * @module
 */

import type { ActorRef, AnyMessage, SendOptions } from "@cinema/cinema";
import { type Entities, type Entity, entity } from "@cinema/cinema/durable";
import { type HostName, PROTOCOLS, type Stage } from "./stage.ts";

/** Each host has its own kinds, so that a program can choose where an actor runs. */
function kindOf(type: { readonly name: string }, host: string): Entity<AnyMessage> {
  return entity<AnyMessage>(`${type.name}-${host}`);
}

/** Exposes and hosts all classes, each with a further method that returns the actor's address. */
export function hostByKey(entities: Entities, host: HostName | "here"): void {
  for (const [type, { types }] of PROTOCOLS) {
    class Keyed extends type {
      open(_: object, ctx: { address: unknown }): unknown {
        return ctx.address;
      }
    }
    entities.node!.expose(type, types as never);
    entities.hostInMemory(kindOf(type, host), () => new Keyed() as never);
  }
}

/** Calls the actors by key. As the manual advises, only a message with a stream goes to the actor's own address. */
export function keyedStage(entities: Entities): Stage {
  let count = 0;
  return {
    link: "node",
    system: entities.system,
    async start(type, host = "there") {
      const byKey: ActorRef<AnyMessage> = entities.at(kindOf(type, host), `${++count}`);
      const address = await byKey.send({ type: "open" }) as ActorRef<AnyMessage>;
      const refFor = (message: AnyMessage) =>
        Object.values(message).some((field) => field instanceof ReadableStream) ? address : byKey;
      return {
        id: byKey.id,
        send: (message: AnyMessage, options?: SendOptions) => refFor(message).send(message, options),
        doSend: (message: AnyMessage, options?: SendOptions) => refFor(message).doSend(message, options),
      } as never;
    },
  };
}
