// A program that opens its entities from a path, and helpers that collect its warnings.

import { assertEquals } from "@std/assert";
import { ask, type Message, MethodActor } from "../../../../mod.ts";
import {
  DurableMethodActor,
  Entities,
  type Entity,
  entity,
  type Workflow,
  workflow,
} from "../../../../src/durable/mod.ts";

export type Add = Message<string> & { type: "add" };
type Question = Message<string> & { type: "question" };
export const Counters: Entity<Add> = entity<Add>("counter");
export const Relays: Entity<Add> = entity<Add>("relay");
export const Waits: Workflow<void, string, { type: "go" } | Question> = workflow<
  void,
  string,
  { type: "go" } | Question
>("wait");

interface LoadedProgram {
  readonly entities: Entities;
  readonly counter: { add(): Promise<string> };
  readonly Tally: new () => { total: number; added(): void };
}

/** What a module does each time that it is loaded. */
export async function load(
  path: string,
  version: string,
  beforeHosting = (_: Entities): unknown => undefined,
): Promise<LoadedProgram> {
  class Tally {
    total = 0;
    added(): void {
      this.total++;
    }
  }
  class Counter extends DurableMethodActor<Tally> {
    add(): string {
      this.persist({ type: "added" });
      return `${version} ${this.state.total}`;
    }
  }
  class Relay extends MethodActor {
    async add(): Promise<string> {
      await new Promise((resolve) => setTimeout(resolve, 20));
      return await counter.add();
    }
  }
  const entities = await Entities.open(path);
  await beforeHosting(entities);
  entities.host(Counters, () => new Counter(new Tally()));
  entities.hostInMemory(Relays, () => new Relay());
  entities.host(Waits, async (_, { receive, reply, step }) => {
    await step("first", ({ output }) => output.getWriter().write(version));
    await receive("go");
    reply(await receive("question"), version);
    return version;
  });
  const counter = ask(entities.at(Counters, "a"));
  return { entities, counter, Tally };
}

/** What is written to the console as warnings meanwhile. */
export async function warningsOf(run: () => Promise<unknown>): Promise<string[]> {
  const [warnings, { warn }] = [[] as string[], console];
  console.warn = (text) => warnings.push(text);
  try {
    await run();
    return warnings;
  } finally {
    console.warn = warn;
  }
}

export async function assertWarnsOnce(text: string, run: () => Promise<unknown>): Promise<void> {
  assertEquals((await warningsOf(run)).map((warning) => warning.includes(text) || warning), [true]);
}

export class Adding extends MethodActor {
  add(): string {
    return "added";
  }
}
