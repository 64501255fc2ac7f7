// An actor without message types, for other processes and threads.

import { type MessageOfType, type MessagesOf, MethodActor } from "@cinema/cinema";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import { type ThreadModule, threadModule } from "@cinema/cinema/threads";

export class Counter extends MethodActor {
  #total = 0;
  add({ n }: { n: number }): number {
    return this.#total += n;
  }
  reset(): void {
    this.#total = 0;
  }
}

type Add = MessageOfType<MessagesOf<Counter>, "add">;
export const Adding: Protocol<Add> = protocol<Add>({ add: { name: "Add", request: json(), reply: json() } });

export const Counters: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  node.register("counters", system.spawn(() => new Counter()), Adding, { group: true });
});
