/**
 * The laws of actors in one process, and the judge that applies them.
 * @module
 */

import type { History } from "../runner/history.ts";
import type { Blueprint, Setup } from "./plan.ts";
import type { Instance, Life, Receipt, Turn } from "./records.ts";

export const LAWS = {
  "one turn at a time": "A handler or hook begins only when the previous one has finished or was abandoned.",
  "no turn after the end": "An instance runs nothing after its `stopped` hook, its restart or its actor's end.",
  "order": "The messages of one sender are handled in the order in which it sent them.",
  "at most once": "No message is handled twice, not even one whose handler has failed.",
  "an accepted message is handled": "An actor that lives and is idle has handled all that it has accepted.",
  "a cycle of tells moves": "Handlers do not keep waiting for each other's mailboxes.",
  "a lost tell is reported": "A tell that was sent and not handled is one dead letter.",
  "not-delivered is true": "A message that was refused is never handled.",
  "handled is true": "A message whose outcome says so has been handled.",
  "every send settles": "After the shutdown, no sender still waits.",
  "timeouts hold": "A send settles within its timeout.",
  "a stop ends in time": "A stop takes no longer than the timeouts of the actor and its children allow.",
  "a shutdown ends in time": "A shutdown ends within its timeout.",
  "stopped runs once": "Each instance that has started runs `stopped` once.",
  "children end first": "An actor's children end before its `stopped` hook and before itself.",
  "one notice": "A watcher is notified once, and only after the end.",
  "a notice follows the messages": "A watcher handles what an actor has sent before the notice of its end.",
  "timers end with their instance": "A timer, a pipe or an attached stream never reaches a later instance.",
  "a cut stream fails": "A reply stream that a stop cuts short does not look complete.",
  "lookup": "`system.lookup` does not return an actor that is stopping or has ended.",
  "a shutdown leaves nothing": "After a shutdown, no actor, timer or stream is left.",
} as const;

export const EXCUSES = {
  "an abandoned handler goes on": "finishes, or is abandoned, before the next one starts",
  "an abandoned instance skips stopped": "It does not run if a handler was abandoned",
  "a restart ends children without a notice": "the children that its own restart stops",
  "a restart fails the asks of its children": "The asks of the actor's own children",
  "a group restart fails the asks that stall it": "an ask to a sibling that waits for the asker to stop",
} as const;

export type Law = keyof typeof LAWS;
export type LocalHistory = History<Law, keyof typeof EXCUSES>;

const ASK_TIMEOUT_MS = 5_000;
const STOP_TIMEOUT_MS = 5_000;
const CYCLE_STUCK_MS = 35_000;

/** The results after which a message may be handled. */
const NOT_REFUSED = ["sent", "handled", "unknown", "cancelled", "pipe failed"];

/** Judges each event of a scene when it happens, and the whole scene when it rests and when it is over. */
export class Judge {
  shutdownAt: number = Number.POSITIVE_INFINITY;
  readonly #setup: Setup;
  readonly #history: LocalHistory;

  constructor(setup: Setup, history: LocalHistory) {
    this.#setup = setup;
    this.#history = history;
  }

  violate(law: Law, life: Life, text: string, other?: Life): void {
    this.#history.violate(law, `${life.name} ${text}`, life.name, other?.name ?? "");
  }

  /** Whether the runtime may have given up waiting for a turn. */
  mayBeAbandoned({ instance: { life, abortedAt }, what, beganAt }: Turn): boolean {
    const now = this.#history.now();
    const { stopTimeout = STOP_TIMEOUT_MS, handlerTimeout = Infinity } = life.blueprint.options;
    // A shutdown may keep the last quarter of the timeout for the `stopped` hooks.
    const { timeout } = this.#setup.shutdown;
    if (now >= this.shutdownAt + (what !== "stopped" ? 0.75 * timeout : timeout)) return true;
    let askedAt = Math.min(abortedAt, beganAt + handlerTimeout, this.shutdownAt);
    // A drain aborts the signal only when its time is up, so the stops of all ancestors count too.
    for (let above: Life | undefined = life; above !== undefined; above = above.parent?.life) {
      if (above.hurriedUntil < Infinity) return true;
      askedAt = Math.min(askedAt, above.stopAskedAt, above.parent?.abortedAt ?? Infinity);
    }
    return now >= (what === "stopped" ? beganAt : askedAt) + stopTimeout;
  }

  turnBegins(instance: Instance, what: string): void {
    const { life } = instance;
    for (const turn of life.turns) {
      if (this.mayBeAbandoned(turn)) this.#history.excuse("an abandoned handler goes on");
      else this.violate("one turn at a time", life, `began ${what} during ${turn.what}`);
    }
    if (life.turns.size === 0) this.#history.cover("one turn at a time", "no turn after the end");
    const isOld = instance.stops > 0 || instance !== life.instances.at(-1);
    if (life.hasEnded) this.violate("no turn after the end", life, `began ${what} after its end`);
    else if (isOld && what !== "stopped") this.violate("no turn after the end", life, `began ${what} when replaced`);
  }

  turnEnds(turn: Turn): void {
    const { instance, instance: { life: { blueprint, hurriedUntil }, abortedAt } } = turn;
    const { stopTimeout = STOP_TIMEOUT_MS } = blueprint.options;
    // A turn that ends before its signal aborts was awaited, however late it is. Its actor then only waits to stop.
    instance.hasOverrun ||= abortedAt < Infinity && this.mayBeAbandoned(turn);
    instance.isOverdue ||= this.#history.now() > (hurriedUntil < Infinity ? hurriedUntil : abortedAt + stopTimeout);
  }

  /** `listed` are the addresses that the instance's context still lists as children. */
  stoppedBegins(instance: Instance, listed: readonly object[]): void {
    const { life, starts, stops, children, isOverdue } = instance;
    if (isOverdue) this.violate("a stop ends in time", life, "ran stopped after a handler that outlasted the timeout");
    if (isInTurn(instance)) this.violate("one turn at a time", life, "ran stopped beside an abandoned handler");
    if (stops !== 1 || starts !== 1) this.violate("stopped runs once", life, `has ${starts} starts and ${stops} stops`);
    // `closed` resolves a microtask after the end, but a context stops listing a child immediately.
    if (children.length > 0) this.#history.cover("children end first");
    const living = children.find((child) => listed.includes(child.addr) || this.#isRunning(child));
    if (living) this.violate("children end first", life, `ran stopped before ${living.name} had ended`, living);
  }

  noticeArrives(watcher: Life, ended: Life): void {
    const state = watcher.watches.get(ended);
    this.#history.cover("one notice");
    if (watcher.latest.has(ended)) this.#history.cover("a notice follows the messages");
    if (state !== "owed") this.violate("one notice", watcher, `was told of ${ended.name}, which is ${state}`, ended);
    if (this.#isRunning(ended)) this.violate("one notice", watcher, `was told of ${ended.name}, which lives`, ended);
  }

  messageArrives({ id, job, from, to, channel, isFromLiving, handledCount }: Receipt): void {
    if (to.latest.has(channel)) this.#history.cover("at most once", "order");
    if (handledCount > 0) this.violate("at most once", to, `handled #${id} again`);
    if (id < (to.latest.get(channel) ?? 0)) this.violate("order", to, `handled #${id} after a later one`, from);
    // A pipe sends its chunks by itself, some time after the actor has started it.
    if (from === undefined || job.way === "write" || !to.mourned.has(from)) return;
    if (!isFromLiving) return this.#history.excuse("an abandoned handler goes on");
    this.violate("a notice follows the messages", to, `handled #${id} after the end of ${from.name}`, from);
  }

  actorEnds(life: Life): void {
    const orphan = life.instances.flatMap(({ children }) => children).find(({ hasEnded }) => !hasEnded);
    if (orphan) this.violate("children end first", life, `has ended before ${orphan.name}`, orphan);
    const tookMs = this.#history.now() - life.stopAskedAt;
    if (tookMs >= 0) this.#history.cover("a stop ends in time");
    // A drain without a timeout drops no queue.
    const isLate = !life.wasDrained && tookMs > this.#stopMsMax(life.blueprint);
    if (isLate) this.violate("a stop ends in time", life, `took ${tookMs} ms to stop`);
  }

  /** After a long quiet time, an idle actor has handled all that it has accepted, and has all its notices. */
  sceneRests(lives: readonly Life[], receipts: readonly Receipt[]): void {
    const living = lives.filter(({ hasEnded }) => !hasEnded);
    this.#judgeCycles(receipts);
    // An actor that hangs is not idle, and a `started` hook that hangs holds up the restart of its whole group.
    if (living.some((life) => [...life.turns].some((turn) => this.#isAwaited(turn)))) return;
    for (const life of living) {
      if (life.latest.size > 0) this.#history.cover("an accepted message is handled");
      const isStopping = !life.addr.isAlive || life.instances.at(-1)!.abortedAt < Infinity;
      if (isStopping || life.stopAskedAt < Infinity) this.violate("a stop ends in time", life, "has not stopped");
      for (const [other, state] of life.watches) {
        if (state !== "owed" || !other.hasEnded) continue;
        const isOldChild = other.parent?.life === life && other.parent !== life.instances.at(-1);
        if (isOldChild) this.#history.excuse("a restart ends children without a notice");
        else this.violate("one notice", life, `was never told of ${other.name}`, other);
      }
    }
    for (const { id, to, result = "sent", handledCount } of receipts) {
      if (to.hasEnded || handledCount > 0 || result !== "sent") continue;
      this.violate("an accepted message is handled", to, `lives, and has not handled #${id}`);
    }
  }

  sceneIsOver(lives: readonly Life[], receipts: readonly Receipt[], shutdownMs: number): void {
    if (shutdownMs > this.#setup.shutdown.timeout) {
      this.#history.violate("a shutdown ends in time", `It took ${shutdownMs} ms`, ...lives.map(({ name }) => name));
    }
    for (const instance of lives.flatMap(({ instances }) => instances)) this.#judgeHooks(instance);
    for (const receipt of receipts) this.#judgeReceipt(receipt);
  }

  /** No handlers have awaited tells to each other for longer than a cycle at its ceiling may stand still. */
  #judgeCycles(receipts: readonly Receipt[]): void {
    const awaited = receipts.filter(({ job, from }) => from !== undefined && job.way === "tell" && job.isAwaited);
    if (awaited.length > 0) this.#history.cover("a cycle of tells moves");
    let stuck = awaited.filter(({ from, job, result, sentAt }) =>
      result === undefined && job.timeout === undefined && sentAt < this.#history.now() - CYCLE_STUCK_MS &&
      [...from!.turns].every((turn) => turn.beganAt <= sentAt && !this.mayBeAbandoned(turn))
    );
    // Only the tells that lead into a cycle survive this many rounds.
    for (const _ of receipts.filter(({ result }) => result === undefined)) {
      stuck = stuck.filter(({ to }) => stuck.some(({ from }) => from === to));
    }
    for (const { id, to, from } of stuck) this.violate("a cycle of tells moves", to, `keeps #${id} waiting`, from);
  }

  /** Whether the runtime may still wait for a turn. In a drain, each turn can have a timeout of its own. */
  #isAwaited(turn: Turn): boolean {
    return !this.mayBeAbandoned(turn) || this.#history.now() <= turn.beganAt + STOP_TIMEOUT_MS;
  }

  /** Whether an actor has not ended. It may be stopping. */
  #isRunning(life: Life): boolean {
    return life.addr.isAlive || [...life.turns].some((turn) => !this.mayBeAbandoned(turn));
  }

  /** The longest time that the stop of an actor may take: its handler, its children in turn, and its hook. */
  #stopMsMax(blueprint: Blueprint): number {
    const { stopTimeout = STOP_TIMEOUT_MS } = blueprint.options;
    const { actors } = this.#setup;
    const children = actors.filter(({ parent }) => parent === actors.indexOf(blueprint));
    const childrenMs = children.reduce((sum, child) => sum + this.#stopMsMax(child), 0);
    return 2 * stopTimeout + childrenMs;
  }

  #judgeHooks(instance: Instance): void {
    const { life, starts, stops, hasOverrun } = instance;
    if (!hasOverrun) this.#history.cover("stopped runs once");
    if (starts > 1) this.violate("stopped runs once", life, "ran started twice in one instance");
    if (stops >= starts) return;
    if (hasOverrun || isInTurn(instance)) this.#history.excuse("an abandoned instance skips stopped");
    else this.violate("stopped runs once", life, "has skipped stopped");
  }

  #judgeReceipt({ id, job, to, sentAt, settledAt = Infinity, result, handledCount, deadLetters }: Receipt): void {
    this.#history.count(`${job.way} ${result}`);
    if (result === undefined) return this.violate("every send settles", to, `has left #${id} open`);
    const { askTimeout = ASK_TIMEOUT_MS } = this.#setup.system;
    const timeout = job.way === "write" ? Infinity : job.timeout ?? (job.way === "ask" ? askTimeout : Infinity);
    if (timeout < Infinity) this.#history.cover("every send settles", "timeouts hold");
    if (!NOT_REFUSED.includes(result)) this.#history.cover("not-delivered is true");
    if (result === "handled") this.#history.cover("handled is true");
    if (result === "sent" && handledCount === 0) this.#history.cover("a lost tell is reported");
    if (settledAt > sentAt + timeout + 2 * this.#setup.tickMs) {
      this.violate("timeouts hold", to, `has settled #${id} late`);
    }
    if (handledCount > 0) {
      if (!NOT_REFUSED.includes(result)) this.violate("not-delivered is true", to, `has handled #${id}: ${result}`);
    } else if (result === "handled") {
      this.violate("handled is true", to, `never handled #${id}`);
    } else if (result === "sent" && deadLetters.length !== 1) {
      this.violate("a lost tell is reported", to, `has reported #${id} ${deadLetters.length} times`);
    }
  }
}

function isInTurn(instance: Instance): boolean {
  return [...instance.life.turns].some((turn) => turn.instance === instance);
}
