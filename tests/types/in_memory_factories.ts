/**
 * The factories that `hostInMemory` accepts without `handover`. The compiler checks this file; nothing runs it.
 * @module
 */

import { type AnyMessage, type MessagesOf, MethodActor } from "../../mod.ts";
import { type Entities, type Entity, entity, type InMemoryOptions } from "../../src/durable/mod.ts";

class Limiter extends MethodActor {
  readonly limit: number;
  constructor(limit = 10) {
    super();
    this.limit = limit;
  }
  take(): number {
    return this.limit;
  }
}
class Strict extends Limiter {
  readonly isStrict = true;
}
class Loose extends Limiter {
  readonly isLoose = true;
}
const Limiters = entity<Limiter>("limiter");

export function calls(entities: Entities, options: InMemoryOptions<MessagesOf<Limiter>>): unknown {
  const named = (_key: string, limit = 10) => new Limiter(limit);
  const limitOf = (key: string) => key.length;
  entities.hostInMemory(Limiters, named, options);
  entities.hostInMemory<MessagesOf<Limiter>>(Limiters, named);
  entities.hostInMemory(Limiters, (_key, limit = 10) => new Limiter(limit + 1));
  entities.hostInMemory(Limiters, (key, [tenant] = key.split(":")) => new Limiter(limitOf(tenant!)));
  entities.hostInMemory(Limiters, (...keys: string[]) => new Limiter(keys.length));
  entities.hostInMemory(Limiters, (...args) => new Limiter(limitOf(...args)));
  entities.hostInMemory(Limiters, (key) => key === "" ? new Strict() : new Loose());
  const spy: Entities["hostInMemory"] = (kind, make, options) => entities.hostInMemory(kind, make, options);
  const pass = (...args: Parameters<Entities["hostInMemory"]>) => entities.hostInMemory(...args);
  const double: Pick<Entities, "hostInMemory"> = {
    hostInMemory<M extends AnyMessage>(_kind: Entity<M>, _make: (key: string) => unknown, _?: InMemoryOptions<M>) {},
  };
  return [spy, pass, double];
}

declare class Page extends MethodActor {
  constructor(load: unknown);
  read(): string;
}
const Pages = entity<Page>("page");

/** A second parameter may be a dependency that could not be sent. */
export function dependencies<T>(entities: Entities, options: InMemoryOptions<MessagesOf<Page>>): void {
  const make = (_key: string, load = fetch) => new Page(load);
  entities.hostInMemory(Pages, make);
  entities.hostInMemory(Pages, make, { idleTimeout: 1_000 });
  entities.hostInMemory(Pages, make, options);
  entities.hostInMemory(Pages, make, { ...options, always: ["home"] });
  entities.hostInMemory(Pages, (_key, load?: T) => new Page(load), options);
}
