import { type ContextOf, LateReply, MethodActor, Rejection, replyStream, type Terminated } from "@cinema/cinema";
import { never } from "../../../../src/workflow/code/replay.ts";
import type { Job, Work } from "./plan.ts";
import { Instance, type Life } from "./records.ts";
import type { Scene } from "./scene.ts";

type Context = ContextOf<Subject>;

/** An actor without hooks or handlers. */
class Extra extends MethodActor {}

/** The actor of each place in the tree. It does what its blueprint and its jobs say, and shows that to the judge. */
export class Subject extends MethodActor {
  readonly #scene: Scene;
  readonly #life: Life;
  readonly #instance: Instance;

  constructor(scene: Scene, life: Life) {
    super();
    this.#scene = scene;
    this.#life = life;
    this.#instance = new Instance(life);
    life.instances.push(this.#instance);
  }

  override started(ctx: Context): Promise<void> | void {
    const { started, watches } = this.#life.blueprint;
    this.#instance.starts++;
    ctx.signal.addEventListener("abort", () => this.#instance.abortedAt = this.#scene.history.now());
    this.#scene.spawnBelow(this.#instance, (factory, options) => ctx.spawnChild(factory, options));
    if (watches !== undefined) this.#setWatch("watch", this.#scene.current[watches], ctx);
    return this.#turn("started", { work: started, next: [] }, ctx) as Promise<void> | void;
  }

  override stopped(ctx: Context): Promise<void> | void {
    const { stopped, lastDeed, farewells } = this.#life.blueprint;
    this.#instance.stops++;
    this.#scene.judge.stoppedBegins(this.#instance, ctx.children);
    this.#doDeed({ deed: lastDeed, other: 1 }, ctx);
    return this.#turn("stopped", { work: stopped, next: farewells }, ctx) as Promise<void> | void;
  }

  override terminated({ addr }: Terminated, ctx: Context): Promise<void> | void {
    const ended = this.#scene.lives.find((other) => other.addr === addr);
    if (ended === undefined) return;
    this.#scene.judge.noticeArrives(this.#life, ended);
    this.#life.watches.set(ended, "told");
    this.#life.mourned.add(ended);
    const work = this.#life.blueprint.terminated;
    return this.#turn(`terminated(${ended.name})`, { work, next: [] }, ctx) as Promise<void> | void;
  }

  job({ id }: { id: number }, ctx: Context): unknown {
    const receipt = this.#scene.receipts[id]!;
    this.#scene.judge.messageArrives(receipt);
    receipt.handledCount++;
    this.#life.latest.set(receipt.channel, id);
    this.#doDeed(receipt.job, ctx);
    return this.#turn(`#${id}`, receipt.job, ctx);
  }

  /** The message of a timer, a pipe or an attached stream. */
  tick({ owner }: { owner: Instance }, ctx: Context): unknown {
    this.#scene.history.cover("timers end with their instance");
    if (owner !== this.#instance) this.#scene.judge.violate("timers end with their instance", owner.life, "got a tick");
    return this.#turn("tick", { work: this.#life.blueprint.tick, next: [] }, ctx);
  }

  #doDeed({ deed, other: index }: Pick<Job, "deed" | "other">, ctx: Context): void {
    if (deed === undefined) return;
    const other = this.#scene.current[index];
    const tick = { type: "tick", owner: this.#instance } as const;
    const onTick = () => this.tick(tick, ctx);
    this.#scene.history.count(`deed ${deed}`);
    switch (deed) {
      case "watch":
      case "unwatch":
        return this.#setWatch(deed, other, ctx);
      case "timer":
        return void ctx.runLater(index * 150, tick);
      case "interval":
        return void ctx.runInterval(2_000, tick);
      case "pipe":
        return void ctx.pipeToSelf(this.#scene.sleep(index * 30), () => tick);
      case "attach":
        return void ctx.addStream(this.#endlessSource(index * 10), { item: onTick });
      case "attach short": {
        const items = this.#generate(() => index % 2 === 0 && Promise.reject(new Error("A broken source")));
        return void ctx.addStream(items, { item: onTick, finished: onTick, failed: onTick });
      }
      case "stop":
        return ctx.stop();
      case "spawn child":
        return void this.#scene.extras.push(ctx.spawnChild(() => new Extra()));
      case "spawn root":
        return void this.#scene.extras.push(ctx.system.spawn(() => new Extra()));
      case "reply stream":
        return void this.#scene.readEndless(replyStream(ctx, (end) => this.#generate(() => aborted(end))), this.#life);
      case "stop child":
        if (other !== undefined && ctx.children.includes(other.addr)) ctx.stopChild(other.addr);
    }
  }

  #setWatch(deed: "watch" | "unwatch", other: Life | undefined, ctx: Context): void {
    const life = this.#life;
    if (other === undefined || other === life || life.watches.get(other) === "told") return;
    this.#scene.history.note(life.name, `calls ${deed} for ${other.name}`);
    ctx[deed](other.addr);
    life.watches.set(other, deed === "watch" ? "owed" : "unwatched");
  }

  /** A stream of three items, which then stays open until it is cancelled. */
  #endlessSource(gapMs: number): ReadableStream<number> {
    const { openStreams } = this.#instance;
    const token = {};
    let count = 0;
    return new ReadableStream<number>(
      {
        pull: async (controller) => {
          openStreams.add(token);
          await (count < 3 ? this.#scene.sleep(gapMs) : never());
          if (openStreams.has(token)) controller.enqueue(count++);
        },
        cancel: () => void openStreams.delete(token),
      },
      { highWaterMark: 0 },
    );
  }

  /** A generator of one item, which then awaits `end`. */
  async *#generate(end: () => unknown): AsyncGenerator<number> {
    this.#instance.openStreams.add(end);
    try {
      yield 1;
      await end();
    } finally {
      this.#instance.openStreams.delete(end);
    }
  }

  /** Runs a handler or a hook. It is synchronous unless it takes time or awaits a send. */
  #turn(what: string, { work, next }: Pick<Job, "work" | "next">, ctx: Context): unknown {
    const finish = this.#scene.beginTurn(this.#instance, what);
    if (work.ms > 0 || work.end === "hang" || next.some(({ isAwaited }) => isAwaited)) {
      // The signal of a `stopped` hook is aborted from the start.
      const isDeaf = work.isDeaf || what === "stopped";
      const working = this.#work({ work: { ...work, isDeaf }, next }, ctx);
      return working.finally(finish).then(() => this.#end(what, work, ctx));
    }
    for (const job of next) this.#scene.send(job, this.#life);
    finish();
    return this.#end(what, work, ctx);
  }

  async #work({ work, next }: Pick<Job, "work" | "next">, ctx: Context): Promise<void> {
    if (work.ms > 0) await (work.isDeaf ? this.#scene.sleep(work.ms) : ctx.sleep(work.ms));
    for (const job of next) {
      const sent = this.#scene.send(job, this.#life);
      if (job.isAwaited) await sent;
    }
    if (work.end !== "hang") return;
    this.#scene.history.count("fault hang");
    await never();
  }

  #end(what: string, { end }: Work, ctx: Context): unknown {
    if (end === "throw" || end === "stop") this.#scene.history.count(`fault ${end}`);
    if (end === "throw") throw new Error("A bug");
    if (end === "stop") ctx.stop();
    const hasSender = what.startsWith("#");
    if (!hasSender) return undefined;
    if (end === "reject") throw new Rejection("No");
    if (end !== "late" && end !== "never replies") return undefined;
    const reply = new LateReply<string>();
    if (end === "late") this.#scene.sleep(30).then(() => reply.resolve("done"));
    return reply;
  }
}

async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
}
