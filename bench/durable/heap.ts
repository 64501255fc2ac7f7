/**
 * The live heap of steps, of waiting workflows and of large values, which `examples/guide/production/capacity.md`
 * lists. Each figure is the growth of the heap after a first, equal load has compiled the code.
 *
 *     deno task bench heap         # all loads
 *     deno task bench heap step    # those with this word in their names
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { delay } from "@std/async";

const FAN_OUT = 20_000;
/** Both loads together stay below the 5,000 waiting workflows at which parking begins. */
const WAITING = 2_000;
const VALUES = 40;
const VALUE_CHARS = 200_000;
/** With a much longer backoff, a workflow leaves memory until its retry is due. */
const BACKOFF_MS = 60_000;

/** Makes values whose JSON has about `VALUE_CHARS` characters. */
const DATA: Record<string, () => unknown> = {
  "Latin text": () => crypto.randomUUID().repeat(VALUE_CHARS / 36),
  "text with other characters": () => `${crypto.randomUUID()}€`.repeat(VALUE_CHARS / 37),
  "records of a few fields": () =>
    Array.from({ length: VALUE_CHARS / 80 }, (_, id) => ({ id, name: crypto.randomUUID(), isPaid: true, cents: id })),
  "pairs of small numbers": () => Array.from({ length: VALUE_CHARS / 6 }, (_, n) => [n % 10, 2]),
};

class Box extends DurableMethodActor<{ value: unknown }> {
  put({ data }: { data: string }): void {
    this.state.value = DATA[data]!();
  }
}
const Boxes = entity<Box>("box");
const Jobs = workflow<void, unknown>("job");

/** Hosts a kind, and returns the function that adds one load under a new prefix of keys. */
type Setup = (entities: Entities) => (prefix: string) => Promise<unknown>;

/** The bytes that the second of two loads adds to the heap. The store stays open, because steps hang in it. */
async function bytesOf(setup: Setup, folder: string): Promise<number> {
  const entities = await Entities.open(`${folder}/store.db`);
  // A reader of the events keeps the failed steps out of the log.
  entities.events.pipeTo(new WritableStream()).catch(console.error);
  const load = setup(entities);
  const heaps: number[] = [];
  for (const prefix of ["first", "second"]) {
    await load(prefix);
    await delay(3_000);
    (globalThis as unknown as { gc(): void }).gc();
    heaps.push(Deno.memoryUsage().heapUsed);
  }
  return heaps[1]! - heaps[0]!;
}

async function startJobs(entities: Entities, prefix: string, count: number): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, n) => entities.at(Jobs, `${prefix} ${n}`).start()));
}

function hang(): Promise<never> {
  return new Promise(() => {});
}

/** Workflows whose steps all throw an error of that length, and then wait for their retry. */
function failing(workflows: number, steps: number, errorChars: number): Setup {
  return (entities) => {
    let attempts = 0;
    const fail = ({ attempt }: { attempt: number }): never => {
      if (attempt === 1) attempts++;
      throw new Error(crypto.getRandomValues(new Uint8Array(errorChars / 2)).toHex());
    };
    entities.host(Jobs, (_, { step }) => {
      return Promise.all(Array.from({ length: steps }, (_, n) => step(`${n}`, fail, { backoff: () => BACKOFF_MS })));
    });
    return async (prefix) => {
      attempts = 0;
      await startJobs(entities, prefix, workflows);
      while (attempts < workflows * steps) await delay(100);
    };
  };
}

/** Workflows whose steps wait for `maxSteps`, or for the slot of a queue. */
function pending(workflows: number, steps: number, options: { queue?: { concurrency: number } } = {}): Setup {
  return (entities) => {
    entities.host(Jobs, (_, { step }) => {
      return Promise.all(Array.from({ length: steps }, (_, n) => step(`${n}`, hang)));
    }, options);
    return (prefix) => startJobs(entities, prefix, workflows);
  };
}

function states(data: string): Setup {
  return (entities) => {
    entities.host(Boxes, () => new Box({ value: null }));
    return async (prefix) => {
      for (let n = 0; n < VALUES; n++) await ask(entities.at(Boxes, `${prefix} ${n}`)).put({ data });
    };
  };
}

function histories(data: string, keepsResults: boolean): Setup {
  return (entities) => {
    let loaded = Promise.withResolvers<void>();
    entities.host(Jobs, async (_, { step }) => {
      const results: unknown[] = [];
      for (let n = 0; n < VALUES; n++) {
        const result = await step(`${n}`, DATA[data]!);
        if (keepsResults) results.push(result);
      }
      await step("wait", () => {
        loaded.resolve();
        return hang();
      });
      return results.length;
    });
    return async (prefix) => {
      loaded = Promise.withResolvers();
      await startJobs(entities, prefix, 1);
      await loaded.promise;
    };
  };
}

/** Each load, with the number of things by which its bytes are divided. */
const LOADS: Record<string, readonly [Setup, count: number]> = {
  "a pending step": [pending(1, FAN_OUT), FAN_OUT],
  "a failing step": [failing(1, FAN_OUT, 20), FAN_OUT],
  "a failing step with a long error": [failing(1, FAN_OUT, 10_000), FAN_OUT],
  "a workflow that waits for maxSteps": [pending(WAITING, 1), WAITING],
  "a workflow that waits for a slot": [pending(WAITING, 1, { queue: { concurrency: 1 } }), WAITING],
  "a workflow that waits for a retry": [failing(WAITING, 1, 20), WAITING],
};
for (const [data, make] of Object.entries(DATA)) {
  const chars = VALUES * JSON.stringify(make()).length;
  LOADS[`a character of ${data}, in a state`] = [states(data), chars];
  LOADS[`a character of ${data}, in a history`] = [histories(data, true), chars];
  LOADS[`a character of ${data}, if the code keeps no result`] = [histories(data, false), chars];
}

/** Gives a load its own process, in which no earlier load can free memory meanwhile. */
async function runAlone(name: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
  const args = ["run", "--v8-flags=--expose-gc", "--allow-read", "--allow-write", import.meta.url, name, folder];
  const { success } = await new Deno.Command(Deno.execPath(), { args }).spawn().status;
  if (!success) throw new Error(`Cannot measure ${name}`);
}

const [name, folder] = Deno.args;
if (name !== undefined && folder !== undefined) {
  const [setup, count] = LOADS[name]!;
  console.log(`${name}: ${(await bytesOf(setup, folder) / count).toFixed(1)} bytes`);
  Deno.exit();
}
for (const each of Object.keys(LOADS)) if (each.includes(name ?? "")) await runAlone(each);
