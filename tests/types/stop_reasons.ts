/**
 * Doubles, hooks and switches need not know `ctx.stopReason`. The compiler checks this file; nothing runs it.
 * @module
 */

import { type Context, MethodActor, type StopReason } from "../../mod.ts";

function unused(): never {
  throw new Error("The test does not use this");
}
const double: Context<never> = {
  ...{ id: "/spool", now: 0, restarts: 0, children: [], signal: AbortSignal.abort(), address: null!, system: null! },
  ...{ stop: unused, spawnChild: unused, stopChild: unused, sleep: unused, runLater: unused, runInterval: unused },
  ...{ addStream: unused, pipeToSelf: unused, watch: unused, unwatch: unused, stopping: AbortSignal.abort() },
  concurrently: unused,
};
class Spool extends MethodActor {
  override stopped(ctx: Context<never>, flushes = true): void {
    if (flushes) super.stopped?.(ctx as never);
  }
}
class Scratch extends Spool {
  readonly stopReason = 0;
  override stopped(ctx: Context<never>): void {
    super.stopped(ctx, false);
  }
}
new Spool().stopped(double);
new Scratch().stopped(double);

export function isPlanned(reason: StopReason): boolean {
  switch (reason) {
    case "stopped":
    case "parent":
    case "shutdown":
      return true;
    case "failed":
    case "restart-limit":
    case "escalated":
    case "abandoned":
    case "node-down":
      return false;
    default:
      return reason satisfies never;
  }
}
