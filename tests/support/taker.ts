import { Actor, type ActorSystem, type Addr, type Message, type SpawnOptions } from "../../mod.ts";

/** A numbered message, whose reply is its number. */
export interface Take extends Message<number> {
  readonly type: "take";
  readonly n: number;
}

/** The message with number `n`. */
export function take(n: number): Take {
  return { type: "take", n };
}

/** Records what a {@linkcode Taker} has handled, and lets the test block its handlers. */
export class Ledger {
  /** The numbers of the messages that were handled, in order. */
  readonly handled: number[] = [];
  /** The numbers of the messages whose handler has started, in order. */
  readonly started: number[] = [];
  #held: PromiseWithResolvers<void> | undefined;

  /** What a handler must wait for before it goes on, if anything. */
  get held(): Promise<void> | undefined {
    return this.#held?.promise;
  }

  /** Blocks every handler that starts from now on, until `release`. */
  hold(): void {
    this.#held ??= Promise.withResolvers();
  }

  /** Unblocks the current and future handlers. */
  release(): void {
    this.#held?.resolve();
    this.#held = undefined;
  }
}

/** Records the messages it handles. */
export class Taker extends Actor<Take> {
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    super();
    this.#ledger = ledger;
  }

  take({ n }: Take): number | Promise<number> {
    const { held, started } = this.#ledger;
    started.push(n);
    return held === undefined ? this.#done(n) : held.then(() => this.#done(n));
  }

  #done(n: number): number {
    this.#ledger.handled.push(n);
    return n;
  }
}

/** The address of a {@linkcode Taker} actor, and its record of messages. */
export interface Spawned {
  readonly addr: Addr<Take>;
  readonly ledger: Ledger;
}

/** Spawns a {@linkcode Taker}. With `held`, its first handler blocks until `ledger.release()`. */
export function spawnTaker(system: ActorSystem, options: SpawnOptions<Take> & { held?: boolean } = {}): Spawned {
  const { held = false, ...rest } = options;
  const ledger = new Ledger();
  if (held) ledger.hold();
  return { addr: system.spawn(() => new Taker(ledger), rest), ledger };
}
