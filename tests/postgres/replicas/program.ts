/**
 * A service with counters, for the tests of replicas. It takes a `Setup`, and then one command a line: a list of
 * keys to add 1 to, "members", "events" or `{ closeDuring: keys }`. It answers each with a line of JSON, and
 * closes when its input ends.
 *
 * @module
 */

import postgres from "postgres";
import { Actor, ActorSystem, type Message, setLogger } from "@cinema/cinema";
import { DurableActor, Entities, entity, PostgresStore, workflow } from "@cinema/cinema/durable";
import { toLines } from "../../support/to_lines.ts";

/** How the process opens its entities. */
export interface Setup {
  readonly url: string;
  readonly listen?: string | false;
  /** Whether it is the one process with `{ store }`, and no replica. */
  readonly isAlone?: boolean;
  /** Whether it also runs a singleton. */
  readonly hasSingleton?: boolean;
  /** Whether it also runs a step that never ends. */
  readonly hasStep?: boolean;
  /** For how long it blocks each turn of its event loop. */
  readonly blockedMs?: number;
}

interface Add extends Message<number> {
  type: "add";
}
const Counters = entity<Add>("counter");
class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}
class Poller extends Actor<Add> {
  add(): number {
    return 0;
  }
}

const { url, listen, isAlone, hasSingleton, hasStep, blockedMs }: Setup = JSON.parse(Deno.args[0]!);
const say = (line: object): void => console.log(JSON.stringify(line));
const failure = (error: { outcome?: string }): string => `${error.outcome}: ${error}`;
await using parts = new AsyncDisposableStack();

async function open(): Promise<Entities> {
  if (!isAlone) return await Entities.open(url, { listen });
  const sql = parts.adopt(postgres(url), (sql) => sql.end());
  const system = parts.use(new ActorSystem());
  return await Entities.open(system, { store: parts.use(await PostgresStore.open(sql)) });
}

async function serve(entities: Entities): Promise<void> {
  const events: string[] = [];
  entities.events.pipeTo(new WritableStream({ write: ({ kind }) => void events.push(kind) }));
  entities.host(Counters, () => new Counter({ total: 0 }));
  if (hasSingleton) {
    entities.hostInMemory(entity<Add>("poller"), () => new Poller(), { always: ["one"] });
  }
  if (hasStep) {
    const Videos = workflow("video", (_: void, { step }) => step("transcode", () => new Promise<void>(() => {})));
    entities.host(Videos);
    await entities.at(Videos, "1").start();
  }
  const add = (keys: string[]) =>
    Promise.all(keys.map((key) => entities.at(Counters, key).send({ type: "add" }).catch(failure)));
  say({ addr: entities.node?.addr });
  if (blockedMs) setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockedMs), 1);
  for await (const line of toLines(Deno.stdin.readable)) {
    const command: string[] | "members" | "events" | { closeDuring: string[] } = JSON.parse(line);
    if (command === "events") say([...new Set(events)]);
    else if (command === "members") say(entities.node!.members.filter((m) => m.status === "up").map((m) => m.addr));
    else if (Array.isArray(command)) say(await add(command));
    else {
      const codes: string[] = [];
      setLogger(({ code }) => codes.push(code));
      const since = performance.now();
      const [replies] = await Promise.all([add(command.closeDuring), entities.close({ timeout: 2_000 })]);
      say({ ms: performance.now() - since, replies, codes });
    }
  }
}

await open().then((entities) => serve(parts.use(entities)), (error) => say({ error: `${error}` }));
