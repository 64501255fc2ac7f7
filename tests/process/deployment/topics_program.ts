/**
 * A member of `topics.ts`. It reads one key, and prints each item. After the line `publish`, it publishes numbers
 * until it stops.
 * @module
 */

import { MethodActor } from "@cinema/cinema";
import { topic } from "@cinema/cinema/durable";
import { serve } from "./member.ts";

const Numbers = topic<string>("numbers");

await serve((entities, name) => {
  class Publisher extends MethodActor {
    #count = 0;
    readonly #timer = setInterval(() => this.#publish(), 10);

    override stopped(): void {
      clearInterval(this.#timer);
      this.#publish();
      console.log(`published ${this.#count}`);
    }

    #publish(): void {
      entities.publish(Numbers, "all", `${name} ${++this.#count}`);
    }
  }
  (async () => {
    for await (const item of entities.subscribe(Numbers, "all")) {
      console.log(item.kind === "reset" ? "reset" : `got ${item.value}`);
    }
  })();
  return () => entities.system.spawn(() => new Publisher());
});
