// A Worker and a Durable Object, which run the program that a request names.

import { ActorSystem, type AddrOf, ask, type ContextOf, MethodActor } from "@cinema/cinema";
import type { Check } from "./checks.ts";

interface Bindings {
  readonly GATEWAY_URL: string;
  readonly OBJECTS: { getByName(name: string): { fetch(request: Request): Promise<Response> } };
}

/** The programs, by name. The entry module adds them. */
export const programs: Record<string, Pick<Check, "run">> = {};

async function respond(request: Request, system: ActorSystem, { GATEWAY_URL }: Bindings): Promise<Response> {
  const name = new URL(request.url).searchParams.get("program")!;
  return Response.json(await programs[name]!.run(system, GATEWAY_URL).catch((error) => `${error.stack}`));
}

class Counter extends MethodActor {
  #count = 0;

  add(): void {
    this.#count++;
  }
  addLater(_: object, ctx: ContextOf<Counter>): void {
    ctx.runLater(20, { type: "add" });
  }
  count(): number {
    return this.#count;
  }
}

/** A Durable Object, whose requests share one system and one counter. */
export class ActorHost {
  readonly #system: ActorSystem = new ActorSystem();
  readonly #counter: AddrOf<Counter> = this.#system.spawn(() => new Counter());
  readonly #bindings: Bindings;

  constructor(_: unknown, bindings: Bindings) {
    this.#bindings = bindings;
  }

  async fetch(request: Request): Promise<Response> {
    const query = new URL(request.url).searchParams;
    if (query.has("program")) return await respond(request, this.#system, this.#bindings);
    if (query.has("addLater")) await ask(this.#counter).addLater();
    return Response.json(await ask(this.#counter).count());
  }
}

/** The Worker's handler. It passes a request on to the object that it names, or gives it a system of its own. */
export async function fetch(request: Request, bindings: Bindings): Promise<Response> {
  const object = new URL(request.url).searchParams.get("object");
  if (object !== null) return await bindings.OBJECTS.getByName(object).fetch(request);
  await using system = new ActorSystem();
  return await respond(request, system, bindings);
}
