import { ActorSystem, type AddrOf, ask, MailboxClosedError, MessageError, pool, Rejection, tell } from "@cinema/cinema";
import { ManualClock } from "@cinema/cinema/testing";
import { type CountingClock, countingClock } from "../world/counting_clock.ts";
import { Judge, type LocalHistory } from "./laws.ts";
import { type Job, type Options, optionsOf, REST_MS, type Setup, type Step, type Stop } from "./plan.ts";
import { type Instance, Life, type Receipt } from "./records.ts";
import { Subject } from "./subject.ts";

/** Hooks that send messages, which make their receivers fail and restart, could otherwise go on for ever. */
const MESSAGES_MAX = 2_000;

/** Longer than any shutdown of a plan. */
const AFTER_SHUTDOWN_MS = 120_000;

/** One actor system that plays a plan, and records what happens to its actors and messages. */
export class Scene {
  readonly history: LocalHistory;
  readonly judge: Judge;
  readonly lives: Life[] = [];
  /** The latest actor of each blueprint. */
  readonly current: Life[] = [];
  readonly receipts: Receipt[] = [];
  /** The actors that deeds have spawned. */
  readonly extras: { readonly id: string; readonly isAlive: boolean }[] = [];
  readonly #setup: Setup;
  readonly #clock = new ManualClock();
  readonly #systemClock: CountingClock;
  readonly #system: ActorSystem;
  #openReaders = 0;

  constructor(setup: Setup, history: LocalHistory) {
    this.#setup = setup;
    this.#systemClock = { ...countingClock(this.#clock), tickMs: setup.tickMs };
    const onUnobservedFailure = () => "Plans fail on purpose";
    this.#system = new ActorSystem({ ...setup.system, clock: this.#systemClock, onUnobservedFailure });
    this.history = history;
    this.judge = new Judge(setup, history);
    history.now = () => this.#clock.now();
  }

  async play(steps: readonly Step[]): Promise<void> {
    this.#recordDeadLetters();
    this.spawnBelow(undefined, (factory, options) => this.#system.spawn(factory, options));
    for (const step of steps) {
      if (step.afterMs > 0) await this.#clock.advance(step.afterMs);
      if ("job" in step) this.send(step.job, undefined);
      else this.#stop(step);
    }
    const { afterMs } = this.#setup.shutdown;
    await this.#clock.advance(afterMs);
    if (afterMs >= REST_MS) this.judge.sceneRests(this.lives, this.receipts);
    const shutdownMs = await this.#shutDown();
    this.judge.sceneIsOver(this.lives, this.receipts, shutdownMs);
  }

  /** Waits with a timer that does not count as one of the library. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.schedule(ms, resolve));
  }

  /** Spawns the children of an instance, or the roots. */
  spawnBelow(parent: Instance | undefined, spawn: (factory: () => Subject, options: Options) => AddrOf<Subject>): void {
    const { actors } = this.#setup;
    const parentIndex = parent && actors.indexOf(parent.life.blueprint);
    for (const [index, blueprint] of actors.entries()) {
      if (blueprint.parent !== parentIndex) continue;
      const life = new Life(`a${index}.${this.lives.length}`, blueprint, parent);
      this.lives.push(life);
      life.addr = spawn(() => new Subject(this, life), optionsOf(blueprint));
      this.current[index] = life;
      parent?.children.push(life);
      parent?.life.watches.set(life, "owed");
      if (life.addr.isAlive && this.judge.shutdownAt === Infinity) this.#system.register(life.name, life.addr);
      life.addr.closed.then(({ reason }) => this.#ended(life, reason));
    }
  }

  /** Records that a handler or hook begins, and returns the function that records its end. */
  beginTurn(instance: Instance, what: string): () => void {
    const { life } = instance;
    const turn = { instance, what, beganAt: this.#clock.now() };
    this.history.note(life.name, `begins ${what}`);
    this.judge.turnBegins(instance, what);
    this.#checkLookup(life);
    life.turns.add(turn);
    return () => {
      this.judge.turnEnds(turn);
      life.turns.delete(turn);
      if (this.#clock.now() > turn.beganAt) this.history.note(life.name, `finishes ${what}`);
    };
  }

  /** Reads a reply stream that only the end of its instance can end. */
  async readEndless(stream: ReadableStream<number>, life: Life): Promise<void> {
    this.#openReaders++;
    const isComplete = await Array.fromAsync(stream).then(() => true, () => false);
    this.#openReaders--;
    this.history.cover("a cut stream fails");
    if (isComplete) this.judge.violate("a cut stream fails", life, "has completed an endless reply stream");
  }

  /** Sends a job, and records its result. Never rejects. */
  async send(job: Job, from: Life | undefined): Promise<void> {
    const to = this.current[job.to];
    if (to === undefined || this.receipts.length > MESSAGES_MAX) return;
    const isFromLiving = from !== undefined && !from.hasEnded &&
      [...from.turns].every((turn) => !this.judge.mayBeAbandoned(turn));
    const receipt: Receipt = {
      id: this.receipts.length,
      job,
      from,
      to,
      channel: job.way === "write" ? {} : from ?? this,
      sentAt: this.#clock.now(),
      isFromLiving,
      deadLetters: [],
      handledCount: 0,
    };
    this.receipts.push(receipt);
    this.history.note(to.name, `is sent #${receipt.id} by ${from?.name ?? "the test"} with ${job.way}`);
    receipt.result = await this.#deliver(receipt).catch(resultOf);
    receipt.settledAt = this.#clock.now();
    this.history.note(to.name, `has made #${receipt.id} ${receipt.result}`);
    if (receipt.result !== "closed" || !to.addr.isAlive) return;
    if (from?.isStoppedBy(to)) return this.history.excuse("a restart fails the asks of its children");
    if (job.way === "ask" && from?.mayStallRestartOf(to)) {
      return this.history.excuse("a group restart fails the asks that stall it");
    }
    this.judge.violate("an accepted message is handled", to, `lives, and has turned #${receipt.id} away`);
  }

  async #deliver({ id, job: { way, isPooled, timeout, abortMs }, to }: Receipt): Promise<string> {
    const addr = isPooled ? pool([to.addr]) : to.addr;
    const message = { type: "job", id } as const;
    const abort = new AbortController();
    if (abortMs === 0) abort.abort();
    else if (abortMs !== undefined) this.sleep(abortMs).then(() => abort.abort());
    const options = { timeout, signal: abortMs === undefined ? undefined : abort.signal };
    switch (way) {
      case "trySend":
        return addr.trySend(message);
      case "tell":
        return await tell(addr).job({ id }, options);
      case "ask":
        return await ask(addr).job({ id }, options).then(() => "handled");
      case "write":
        return await ReadableStream.from([message]).pipeTo(addr.writable()).then(() => "sent", () => "pipe failed");
    }
  }

  #stop({ stop: index, drain, timeout }: Stop): void {
    const life = this.current[index];
    if (life === undefined) return;
    this.history.note("", `stop ${life.name} ${JSON.stringify({ drain, timeout })}`);
    this.history.count("fault stop");
    life.wasDrained ||= drain;
    if (timeout !== undefined) life.hurriedUntil = Math.min(life.hurriedUntil, this.#clock.now() + timeout);
    else life.stopAskedAt = Math.min(life.stopAskedAt, this.#clock.now());
    this.#system.stop(life.addr, { drain, timeout });
  }

  #ended(life: Life, reason: string): void {
    this.history.note(life.name, `has ended: ${reason}`);
    this.history.count(`ended ${reason}`);
    life.hasEnded = true;
    this.#checkLookup(life);
    this.judge.actorEnds(life);
  }

  #checkLookup(life: Life): void {
    if (life.addr.isAlive) return;
    this.history.cover("lookup");
    if (this.#system.lookup(life.name, Subject)) this.judge.violate("lookup", life, "is found after its stop");
  }

  async #recordDeadLetters(): Promise<void> {
    for await (const event of this.#system.events) {
      if (event.kind !== "dead-letter" || event.message.type !== "job") continue;
      this.receipts[(event.message as unknown as { id: number }).id]!.deadLetters.push(event.reason);
    }
  }

  /** Returns how long the shutdown has taken. */
  async #shutDown(): Promise<number> {
    const { drain, timeout } = this.#setup.shutdown;
    let tookMs = Infinity;
    this.history.note("", `shutdown ${JSON.stringify({ drain, timeout })}`);
    this.judge.shutdownAt = this.#clock.now();
    this.#system.shutdown({ drain, timeout }).then(async () => {
      tookMs = this.#clock.now() - this.judge.shutdownAt;
      await this.#clock.yield();
      this.#checkLeftovers();
    });
    await this.#clock.advance(AFTER_SHUTDOWN_MS);
    return tookMs;
  }

  #checkLeftovers(): void {
    const left = [...this.#systemClock.pending].map(({ delayMs }) => `a timer of ${delayMs} ms`);
    left.push(...this.extras.filter(({ isAlive }) => isAlive).map(({ id }) => id));
    if (this.#openReaders > 0) left.push(`${this.#openReaders} readers of reply streams`);
    for (const { name, hasEnded, instances } of this.lives) {
      if (!hasEnded) left.push(name);
      if (instances.some(({ openStreams }) => openStreams.size > 0)) left.push(`a stream of ${name}`);
    }
    this.history.cover("a shutdown leaves nothing", "a shutdown ends in time");
    if (left.length === 0) return;
    this.history.violate("a shutdown leaves nothing", `It has left ${left}`, ...this.lives.map(({ name }) => name));
  }
}

function resultOf(error: unknown): string {
  if (error instanceof Rejection) return "handled";
  if (error instanceof MailboxClosedError) return "closed";
  return error instanceof MessageError ? error.outcome : "cancelled";
}
