// Whether an actor by key resumes after an error in a timer, pipe or stream that stems from its `started`.

import { assertEquals } from "@std/assert";
import { ask, type ContextOf, MethodActor, SupervisorStrategy, tell } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/entities/keyed/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";

type Script = (ctx: ContextOf<Scripted>) => unknown;
const scripts: Script[] = [];

/** A message that runs a script. It holds only a number, because messages by key are copied. */
const run = (script: Script) => ({ type: "run", script: scripts.push(script) - 1 } as const);

class Scripted extends MethodActor {
  readonly #started: Script;
  constructor(started: Script) {
    super();
    this.#started = started;
  }
  override started(ctx: ContextOf<Scripted>): void {
    this.#started(ctx);
  }
  async run({ script }: { script: number }, ctx: ContextOf<Scripted>): Promise<void> {
    await scripts[script]!(ctx);
  }
}

const fail = () => Promise.reject(new Error("The service is down"));
const nothing = () => {};
const later = (ms: number, script: Script): Script => (ctx) => ctx.runLater(ms, run(script));
const piped = (script: Script): Script => (ctx) => ctx.pipeToSelf(ctx.sleep(10), () => run(script));
const failingPipe: Script = (ctx) => ctx.pipeToSelf(ctx.sleep(10).then(fail), () => run(nothing));
const both = (first: Script, second: Script): Script => (ctx) => [first, second].map((script) => script(ctx)).at(-1);
const openStream: Script = (ctx) => ctx.addStream(new ReadableStream(), { item: nothing });
const afterStream = (script: Script): Script => (ctx) =>
  ctx.addStream(ReadableStream.from([]), { item: nothing, finished: () => void script(ctx) });
const cancelledTimer: Script = (ctx) => ctx.runLater(60_000, run(nothing)).cancel();

const askOfEndedChild: Script = async (ctx) => {
  const child = ctx.spawnChild(() => new Scripted(nothing));
  await ask(child).run({ script: run(fail).script }).catch(nothing);
  await child.closed;
  ctx.pipeToSelf(ask(child).run({ script: run(nothing).script }), () => run(nothing));
};

interface Life {
  readonly started?: Script;
  readonly handler?: Script;
  readonly strategy?: SupervisorStrategy;
}

/** Whether the key has a second actor after the first one has run these scripts. */
async function isReplaced({ started = nothing, handler = nothing, strategy }: Life): Promise<boolean> {
  using _ = recordLog();
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  const Keys = entity<Scripted>("scripted");
  let actors = 0;
  const start: Script = (ctx) => ++actors === 1 && started(ctx);
  entities.hostInMemory(Keys, () => new Scripted(start), strategy && { strategy });
  for (const script of [handler, nothing]) {
    await tell(entities.at(Keys, "a")).run({ script: run(script).script });
    await system.clock.advance(5_000);
  }
  return actors > 1;
}

const replaced: Record<string, Life> = {
  "the only timer of started fails": { started: later(10, fail) },
  "a later timer of a loop fails": { started: later(10, later(10, fail)) },
  "the only pipe of started rejects": { started: failingPipe },
  "a handler of a loop of pipes fails": { started: piped(piped(fail)) },
  "a timer that followed the stream of started fails": { started: afterStream(later(10, fail)) },
  "a loop fails after the other timer of started was cancelled": { started: both(cancelledTimer, later(10, fail)) },
  "a loop fails beside a timer that a message has set": { started: later(10, fail), handler: later(60_000, nothing) },
  "a piped ask meets a child that has ended": { handler: askOfEndedChild },
};

const resumed: Record<string, Life> = {
  "a timer that a message has set fails": { handler: later(10, fail) },
  "a pipe that a message has begun rejects": { handler: failingPipe },
  "a timer of a message fails after a loop has ended": { started: later(0, nothing), handler: later(10, fail) },
  "a loop fails after it has set its next timer": { started: later(10, both(later(60_000, nothing), fail)) },
  "one of two timers of started fails": { started: both(later(10, fail), later(60_000, nothing)) },
  "a pipe of started rejects beside its timer": { started: both(failingPipe, later(60_000, nothing)) },
  "a timer of started fails beside its stream": { started: both(openStream, later(10, fail)) },
  "a pipe of started rejects while its loop's handler runs": {
    started: both(failingPipe, later(5, (ctx) => ctx.sleep(100).then(() => later(60_000, nothing)(ctx)))),
  },
  "a tick fails after it has replaced its interval with a timer": {
    started(ctx) {
      const cancel = (): void => interval.cancel();
      const interval = ctx.runInterval(10, run(both(both(cancel, later(60_000, nothing)), fail)));
    },
  },
  "a tick of an interval fails": { started: (ctx) => ctx.runInterval(1_000, run(fail)) },
  "a loop fails under an explicit resume": { started: later(10, fail), strategy: SupervisorStrategy.resume },
};

for (const [condition, life] of Object.entries(replaced)) {
  Deno.test(`an actor by key is replaced if ${condition}`, async () => assertEquals(await isReplaced(life), true));
}

for (const [condition, life] of Object.entries(resumed)) {
  Deno.test(`an actor by key resumes if ${condition}`, async () => assertEquals(await isReplaced(life), false));
}

Deno.test("a key is replaced when the concurrent work of its started fails, but not that of a handler", async () => {
  const failingWork: Script = (ctx) => void ctx.concurrently(() => ctx.sleep(10).then(fail));
  assertEquals(await isReplaced({ started: failingWork }), true);
  assertEquals(await isReplaced({ handler: failingWork }), false);
});
