// A kind of workflow with a queue, and a record of when each of its workflows works.

import type { Message } from "../../../../mod.ts";
import {
  type Entities,
  type QueueOptions,
  type Workflow,
  workflow,
  type WorkflowOptions,
} from "../../../../src/durable/mod.ts";

/** A task calls its children, and then works for `ms`, or until it is told to go on. */
export interface Task {
  readonly group?: string;
  readonly priority?: number;
  readonly ms?: number;
  readonly children?: readonly Task[];
}
export interface Go extends Message {
  readonly type: "go";
}
export const Tasks: Workflow<Task, string, Go> = workflow<Task, string, Go>("task" as never);
export type Options = WorkflowOptions<Task, string, Go>;

/** The options of a queue that takes group and priority from the task. */
export function byTask(options: QueueOptions<Task>): Options {
  return { queue: { group: ({ group = "" }) => group, priority: ({ priority = 0 }) => priority, ...options } };
}

/** Records which tasks run, and their concurrency. A step that is repeated after a crash counts once. */
export class Record {
  readonly begun: Set<string> = new Set();
  /** The group of each running task, by key. */
  readonly working: Map<string, string> = new Map();
  /** The peak concurrency, overall and within one group. */
  most = 0;
  mostInGroup = 0;

  host(entities: Entities, options: Options): void {
    entities.host(Tasks, async ({ group = "", ms, children = [] }, { key, step, sleep, receive, call }) => {
      await Promise.all(children.map((child, n) => call(Tasks, `${key}.${n}`, child)));
      const end = () => void this.working.delete(key);
      await step("begin", () => this.#begin(key, group), { undo: end });
      await (ms === undefined ? receive("go") : sleep(ms));
      await step("end", end);
      return key;
    }, options);
  }

  /** The keys in the order in which they began. */
  get order(): string {
    return [...this.begun].join(" ");
  }

  #begin(key: string, group: string): void {
    this.begun.add(key);
    this.working.set(key, group);
    this.most = Math.max(this.most, this.working.size);
    this.mostInGroup = Math.max(this.mostInGroup, [...this.working.values()].filter((one) => one === group).length);
  }
}

/** Starts tasks one after the other. */
export async function startAll(entities: Entities, tasks: { readonly [key: string]: Task }): Promise<void> {
  for (const [key, task] of Object.entries(tasks)) await entities.at(Tasks, key).start(task);
}

/** The result of each task, or the text of its rejection. */
export function outcomesOf(entities: Entities, keys: readonly string[]): Promise<string[]> {
  return Promise.all(keys.map((key) => entities.at(Tasks, key).result().catch((error) => error.message)));
}
