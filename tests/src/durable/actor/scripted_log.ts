// An event-sourced actor whose handlers each test supplies.

import { type Message, Rejection } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  type Entity,
  entity,
  type EntityRef,
} from "../../../../src/durable/mod.ts";

interface Step<T extends string> extends Message<readonly string[]> {
  readonly type: T;
}
type Steps = Step<"a"> | Step<"b"> | Step<"c"> | Step<"read">;
export type Script = (ctx: DurableContext<Steps>, write: (line: string) => void, lines: readonly string[]) => void;

export const Logs: Entity<Steps> = entity<Steps>("log");
export class Log {
  lines: string[] = [];
  written({ line }: { line: string }): void {
    this.lines.push(line);
    if (line === "") throw new Rejection("The line is empty");
  }
}

/** Hosts an actor whose handlers are the scripts, and returns its address. */
export function hostLog(entities: Entities, scripts: Partial<Record<Steps["type"], Script>>): EntityRef<Steps> {
  class Scripted extends DurableActor<Steps, Log> {
    a({ type }: Steps, ctx: DurableContext<Steps>): readonly string[] {
      scripts[type]?.(ctx, (line) => this.persist({ type: "written", line }), this.state.lines);
      return this.state.lines;
    }
    b(msg: Steps, ctx: DurableContext<Steps>): readonly string[] {
      return this.a(msg, ctx);
    }
    c(msg: Steps, ctx: DurableContext<Steps>): readonly string[] {
      return this.a(msg, ctx);
    }
    read(): readonly string[] {
      return this.state.lines;
    }
  }
  entities.host(Logs, () => new Scripted(new Log()), { idleTimeout: 1_000 });
  return entities.at(Logs, "log");
}
