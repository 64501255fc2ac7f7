/**
 * The ways in which actors can keep a thread busy.
 * @module
 */

import { ActorSystem, type AddrOf, ask, type ContextOf, MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { type ThreadModule, threadModule, Threads } from "@cinema/cinema/threads";

/** Starts a load that calls `work` about `count` times. */
type Load = (work: () => void, count: number) => unknown;

class Worker extends MethodActor {
  readonly #work: () => unknown;

  constructor(work: () => unknown) {
    super();
    this.#work = work;
  }

  async work(): Promise<void> {
    await this.#work();
  }

  consume({ count }: { count: number }, ctx: ContextOf<Worker>): void {
    const items = new ReadableStream({ pull: (stream) => count-- > 0 ? stream.enqueue(count) : stream.close() });
    ctx.addStream(items, { item: () => void this.#work() });
  }
}
const Working = protocol(Worker, ["work"]);

function spawn(work: () => unknown): AddrOf<Worker> {
  return new ActorSystem().spawn(() => new Worker(work), { capacity: Infinity });
}

function backlog(work: () => unknown, count: number): void {
  const worker = spawn(work);
  for (let n = 0; n < count; n++) worker.trySend({ type: "work" });
}

/** A thread that replies immediately. */
export const Echo: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  node.register("echo", system.spawn(() => new Worker(() => {})), Working);
});

/** The loads by name. */
export const LOADS: Readonly<Record<string, Load>> = {
  backlog,
  systems(work, count) {
    for (let n = 0; n < 3; n++) backlog(work, count);
  },
  stream: (work, count) => tell(spawn(work)).consume({ count }),
  async remote(work, count) {
    const server = await RemoteServer.bind("127.0.0.1:0");
    server.register("worker", spawn(work), Working);
    const worker = (await RemoteClient.connect(`127.0.0.1:${server.address.port}`)).remoteAddr("worker", Working);
    for (let n = 0; n < count; n++) await tell(worker).work();
  },
  async thread(work, count) {
    const echo = (await Threads.start(Echo, { count: 1 })).client.remoteAddr("echo", Working);
    backlog(() => ask(echo).work().then(work), count);
  },
  async durable(work, count) {
    class Counter extends DurableMethodActor<{ total: number }> {
      add(): void {
        work();
        this.state.total++;
      }
    }
    const Counters = entity<Counter>("counter");
    const entities = await Entities.open();
    entities.host(Counters, () => new Counter({ total: 0 }));
    for (let n = 0; n < count; n++) await tell(entities.at(Counters, "a")).add();
  },
  async workflow(work, count) {
    const Jobs = workflow("job", async (_: void, { step }) => {
      for (let n = 0; n < count; n++) await step(`${n}`, () => n).then(work);
    });
    const entities = await Entities.open();
    entities.host(Jobs);
    await entities.at(Jobs, "a").start();
  },
};
