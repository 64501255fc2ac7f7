// Workloads that approach the limits that bound memory. Each takes a size, and returns its outcome.

import { setTimeout as pause } from "node:timers/promises";
import { Actor, type ActorSystem, type Message } from "../../../../mod.ts";
import { json, LocalNode, MessageRouter, protocol, RemoteClient, RemoteServer } from "../../../../remote/mod.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  workflow,
  type WorkflowContext,
  type WorkflowRef,
} from "../../../../src/durable/mod.ts";

/** The environment of a workload. `reopen` closes the entities, and opens them again on the same store. */
interface Place {
  readonly system: ActorSystem;
  readonly entities: Entities;
  readonly reopen: () => Promise<Entities>;
}
type Load = (place: Place, size: number) => Promise<unknown>;

type Fields = { i?: number; text?: string; fails?: boolean };
type Run = Message<unknown> & Fields & { type: "run" };
type Note = Message & Fields & { type: "note" };
type Echo = Message<string> & { type: "echo"; text: string };
type Context = WorkflowContext<void, Note>;
type Interrupt = (job: WorkflowRef<void, void, Note>) => Promise<unknown>;
type Act = (thing: Thing, ctx: DurableContext<Run | Note>, message: Run) => unknown;

const MIB = 1_048_576;
const Jobs = workflow<void, void, Note>("job");
const Children = workflow<void>("child");
const Things = entity<Run | Note>("thing");

const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
/** A text that shares no memory with another, and takes two bytes for each character. */
const text = (length: number) => new TextDecoder("utf-16le").decode(new Uint16Array(length).fill(0x416));

/** Calls `act` for each number below `count`, with `width` calls at a time. */
async function inParallel(count: number, width: number, act: (i: number) => Promise<unknown>) {
  let next = 0;
  await Promise.all(times(width, async () => {
    while (next < count) await act(next++);
  }));
}

class State {
  value: unknown = null;
  noted(_: { text: string }): void {}
}

/** Answers the message "run" with `act`. */
class Thing extends DurableActor<Run | Note, State> {
  readonly rows = new Collection<number, string>(this, "rows");
  readonly #act: Act;

  constructor(act: Act) {
    super(new State());
    this.#act = act;
  }
  run(message: Run, ctx: DurableContext<Run | Note>): unknown {
    return this.#act(this, ctx, message);
  }
  note(): void {}
  keep(value: unknown): void {
    Object.assign(this.state, { value }); // Only for actors that persist no events.
  }
  record(text: string): void {
    this.persist({ type: "noted", text });
  }
}

/** Hosts the `Thing` actors, and returns a function that sends "run" to one. */
function hostThings(entities: Entities, act: Act = () => {}) {
  entities.host(Things, () => new Thing(act));
  return (key: string | number, fields: Fields = {}) => entities.at(Things, `${key}`).send({ type: "run", ...fields });
}

/** Runs one turn of an actor, and loads the actor again after a restart. */
async function turn({ entities, reopen }: Place, act: Act, message?: Fields) {
  await hostThings(entities, act)("a", message);
  await hostThings(await reopen())("a");
  return "done";
}

/** Runs a workflow until it ends or is held. Once it has done `after` steps, calls `interrupt` or else restarts. */
async function run(
  { entities, reopen }: Place,
  code: (input: void, ctx: Context) => Promise<void>,
  { after = Infinity, interrupt }: { after?: number; interrupt?: Interrupt | undefined } = {},
) {
  const host = (entities: Entities) => {
    entities.host(Jobs, code);
    entities.host(Children, () => Promise.resolve());
    hostThings(entities);
    return entities.at(Jobs, "a");
  };
  let job = host(entities);
  await job.start();
  for (;; await pause(100)) {
    const { kind, done, error } = await job.status();
    if (kind !== "running" && kind !== "undoing") return error === undefined ? kind : `${kind}: ${error}`;
    if (done < after) continue;
    after = Infinity;
    if (interrupt === undefined) job = host(await reopen());
    else await interrupt(job);
  }
}

const fanOut = (ask: (ctx: Context, i: number) => Promise<unknown>, interrupt?: Interrupt): Load => (place, size) => {
  const code = async (_: void, ctx: Context) => void await Promise.all(times(size, (i) => ask(ctx, i)));
  return run(place, code, { after: 1_000, interrupt });
};

/** A workflow that runs a step for each item of a `map`, and is restarted after the first thousand. */
const mapped: Load = (place, size) => {
  const code = async (_: void, { map, step }: Context) =>
    void await map(Array(size).keys(), (i) => step("s", () => i, { undo: () => i }), { concurrency: Infinity });
  return run(place, code, { after: 1_000 });
};

/** Steps whose service is down until each of them has failed. The process restarts once a thousand have succeeded. */
const failing = (errorOf: (i: number) => string): Load => (place, size) => {
  let failed = 0;
  const ask = ({ step }: Context, i: number) =>
    step("s", ({ attempt, signal }) => {
      signal.throwIfAborted();
      if (attempt === 1) failed++;
      if (attempt === 1 || failed < size) throw Object.assign(new TypeError(errorOf(i)), { status: 503 });
    }, { backoff: () => 30_000 });
  return fanOut(async (ctx, i) => await ask(ctx, i))(place, size);
};

/** An error of the greatest length that is stored, which has little in common with any other. */
const longError = () => times(54, () => crypto.randomUUID()).join(" ");

export const LOADS: Record<string, Load> = {
  "steps at once": fanOut(({ step }) => step("s", () => 1)),
  "steps that fail": failing((i) => `The service cannot take item ${i}`),
  "steps that fail with long errors": failing(longError),
  "steps that are cancelled": fanOut(({ step }, i) => step("s", () => i, { undo: () => i }), (job) => job.cancel("No")),
  "items of a map at once": mapped,
  "children at once": fanOut(({ call }, i) => call(Children, `${i}`, undefined)),
  "tells at once": fanOut(({ tell }, i) => tell(Things, `${i}`, { type: "note" })),
  "large tells at once": fanOut(({ tell }, i) => tell(Things, `${i}`, { type: "note", text: text(MIB - 100) })),
  "sleeps at once": fanOut(({ sleep }) => sleep(100)),
  "receives at once": fanOut(({ receive }, i) => receive("note", { match: { i }, timeout: 100 })),
  "the result of a step": (place, size) => run(place, async (_, { step }) => void await step("s", () => text(size))),
  "sends of a step": (place, size) =>
    run(place, (_, { step }) =>
      step("s", async ({ at, save }) => {
        await Promise.all(times(size, (i) => at(Things, `${i}`).send({ type: "note" })));
        await save(1);
      })),
  "unread messages": async ({ entities }, size) => {
    entities.host(Jobs, (_, { sleep }) => sleep(1e9));
    await entities.at(Jobs, "a").start();
    await inParallel(size, 1, () => entities.at(Jobs, "a").send({ type: "note", text: text(10_000) }));
    return "done";
  },
  "timers of an actor": (place, size) =>
    turn(place, (_, ctx) => void times(size, (i) => ctx.runLater(1e9, { type: "note" }, { name: `${i}`.padEnd(200) }))),
  "events of a turn": (place, size) => turn(place, (thing) => void times(size, () => thing.record(text(10_000)))),
  "rows written": (place, size) => turn(place, ({ rows }) => void times(size, (i) => rows.set(i, text(310)))),
  "large rows written": (place, size) =>
    turn(place, ({ rows }) => void times(size, (i) => rows.set(i, text(MIB - 100)))),
  "large rows read": async ({ entities, reopen }, size) => {
    const write = hostThings(entities, ({ rows }, _, { i }) => void rows.set(i!, text(MIB - 200)));
    await inParallel(size, 1, (i) => write("a", { i }));
    await hostThings(await reopen(), ({ rows }) => rows.getMany(times(size, (i) => i)).length)("a");
    return "done";
  },
  "cached rows": async ({ entities }, size) => {
    const send = hostThings(entities, ({ rows }) => void (rows.get(0) ?? rows.set(0, text(MIB - 100))));
    await inParallel(2 * size, 8, (i) => send(i % size));
    return "done";
  },
  "turns that wait for the store": async ({ entities }, size) => {
    const send = hostThings(
      entities,
      (thing) => thing.record(text(MIB)),
    );
    await inParallel(size, size, (i) => send(i % 10));
    return "done";
  },
  "failing tells": async ({ entities }, size) => {
    let failures = 0;
    const send = hostThings(entities, (_, ctx, { i = 0, fails }) => {
      if (fails) throw new Error(`Failure ${++failures}`);
      ctx.tell(Things, `${i % 100}`, { type: "run", fails: true, text: text(800) });
    });
    await inParallel(size, 200, (i) => send("sender", { i }));
    while (failures < size) await pause(100);
    return "done";
  },
  "followed events": async ({ entities }, size) => {
    const send = hostThings(
      entities,
      (thing) => thing.record(text(200_000)),
    );
    const readers = times(4, (key) => entities.follow(Things, `${key}`, State).getReader());
    await inParallel(size, 1, async (i) => {
      await send(i % 4);
      while ((await readers[i % 4]!.read()).value!.kind !== "event" && i >= 4);
    });
    return "done";
  },
  "a state of one text": (place, size) => turn(place, (thing) => thing.keep(text(size))),
  "a state of records": (place, size) =>
    turn(place, (thing) => thing.keep(times(size, (i) => ({ id: 1e6 + i, name: `customer ${1e6 + i}` })))),
  "a message and its reply": (place, size) => turn(place, (_, __, message) => message.text, { text: text(size) }),
  "actors in memory": async ({ entities }, size) => {
    const send = hostThings(entities, (thing) => thing.keep(1));
    await inParallel(size, 500, send);
    return "done";
  },
  "runs of a backfill": async ({ entities }, size) => {
    const Reports = workflow<string>("report");
    entities.host(Reports, (_, { sleep }) => sleep(1e9));
    const schedule = entities.schedule(Reports, "s");
    await schedule.set({ cron: "0 0 * * *", input: text(16_300), busy: "allow" });
    const keys = await schedule.backfill(0, (size - 1) * 86_400_000);
    while ((await entities.at(Reports, keys.at(-1)!).status()).kind === "none") await pause(100);
    return "done";
  },
  "different schedules": async ({ entities }, size) => {
    entities.host(Jobs, () => Promise.resolve());
    await inParallel(size, 50, (i) => entities.schedule(Jobs, `${i}`).set({ cron: `0 0 0 1 1 * ${3_000 + i}` }));
    return "done";
  },
  "frames": async ({ system }, size) => {
    class Echoer extends Actor<Echo> {
      echo(message: Echo) {
        return message.text;
      }
    }
    const Echoes = protocol<Echo>({ echo: { name: "Echo", request: json(), reply: json() } });
    const handler = new LocalNode("server").handler(system.spawn(() => new Echoer()), { name: "echo" });
    const server = await RemoteServer.bind(
      { hostname: "127.0.0.1", port: 0 },
      new MessageRouter().route(Echoes, handler),
    );
    const client = await RemoteClient.connect({ hostname: "127.0.0.1", port: server.address.port });
    const message = { type: "echo", text: text(size / 2) } as const;
    await inParallel(8, 2, () => client.remoteAddr("echo", Echoes).send(message, { timeout: 60_000 }));
    return "done";
  },
  "senders that wait": async ({ system }, size) => {
    class Slow extends Actor<Note> {
      note() {
        return pause(1e6);
      }
    }
    const slow = system.spawn(() => new Slow());
    const sends = times(size, () => slow.send({ type: "note", text: text(1_000) }));
    return await Promise.race([...sends, pause(500, "done")]);
  },
};
