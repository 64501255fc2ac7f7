// Actors that run scripted jobs, and count the reports that they are told.

import { type Addr, type ContextOf, type MessagesOf, MethodActor, type SpawnOptions, tell } from "@cinema/cinema";
import { recordLog } from "../../../../support/recorded_log.ts";
import { Stage } from "../../../../support/scripted.ts";

export type Job = (ctx: ContextOf<Reporter>) => unknown;
export type ReporterAddr = Addr<MessagesOf<Reporter>>;

export class Reporter extends MethodActor {
  readonly #onStart: Job | undefined;

  constructor(onStart?: Job) {
    super();
    this.#onStart = onStart;
  }
  override async started(ctx: ContextOf<Reporter>): Promise<void> {
    await this.#onStart?.(ctx);
  }
  run({ job }: { job: Job }, ctx: ContextOf<Reporter>): unknown {
    return job(ctx);
  }
  report(): void {}
}

/** The log names each actor at once only for its first hang in a process. */
let lastSerial = 0;

export class StandstillStage extends Stage {
  /** How many tells of `report` have been accepted. */
  sent = 0;
  readonly #log = recordLog();

  /** The messages of the log with the code `tells-stuck`. */
  get hangs(): string[] {
    return this.#log.records.filter(({ code }) => code === "tells-stuck").map(({ message }) => message);
  }

  add(options?: SpawnOptions<MessagesOf<Reporter>>, onStart?: Job): ReporterAddr {
    return this.system.spawn(() => new Reporter(onStart), { name: `reporter-${++lastSerial}`, ...options });
  }

  /** Awaits `count` tells, one after another. With `"run"`, they have the type of the jobs. */
  async report(to: ReporterAddr, count: number, type: "report" | "run" = "report"): Promise<void> {
    for (let n = 0; n < count; n++) {
      const result = await (type === "run" ? run(to, () => {}) : tell(to).report());
      if (result === "sent") this.sent++;
    }
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.schedule(ms, resolve));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    this.#log[Symbol.dispose]();
  }
}

/** Tells an actor to run a job. */
export function run(actor: ReporterAddr, job: Job): Promise<unknown> {
  return tell(actor).run({ job });
}

/** Tells an actor to run a job, and awaits its end through a plain promise, which the wait-for graph does not show. */
export function runAndAwait(actor: ReporterAddr, job: Job): Promise<unknown> {
  return new Promise((resolve) => void run(actor, async (ctx) => resolve(await job(ctx))));
}
