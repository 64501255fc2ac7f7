/**
 * The second floor: a bare bounded queue with the names of Cinema. The import map `queue.json` puts it in the place of
 * the library, so it runs the very programs of `cinema/`, with the same awaits. It has no deadlines, supervision,
 * children, deadlock detection or fairness to timers, and it never stops anything.
 *
 * @module
 */

/** The default of Cinema's mailbox. */
const CAPACITY = 256;
const RESOLVED = Promise.resolve();

interface Message {
  readonly type: string;
}

interface Entry {
  readonly message: Message;
  readonly reply: ((value: unknown) => void) | undefined;
  /** Lets the sender of a tell continue, if it had to wait for room. */
  readonly admit: (() => void) | undefined;
  next: Entry | undefined;
}

/** Its methods are the handlers. */
export class Actor {
  started?(ctx: Queue): Promise<void>;
}

/** An answer that is given after the handler has returned. */
export class LateReply {
  reply: ((value: unknown) => void) | undefined;

  resolve(value: unknown): void {
    this.reply!(value);
  }
}

/** The mailbox of an actor, which also serves as its address and its context. */
class Queue {
  readonly address: Queue = this;
  readonly #actor: Actor;
  #first: Entry | undefined;
  #last: Entry | undefined;
  /** The first entry beyond the capacity. */
  #waiting: Entry | undefined;
  #size = 0;
  #isRunning = false;

  constructor(actor: Actor) {
    this.#actor = actor;
    if (actor.started !== undefined) this.#run(actor.started(this));
  }

  doSend(message: Message): Promise<void> {
    if (this.#size >= CAPACITY) return new Promise((admit) => this.#push(message, undefined, admit));
    this.#push(message);
    return RESOLVED;
  }

  send(message: Message): Promise<unknown> {
    return new Promise((reply) => this.#push(message, reply));
  }

  spawnChild(create: () => Actor): Queue {
    return new Queue(create());
  }

  stop(): void {}

  #push(message: Message, reply?: Entry["reply"], admit?: Entry["admit"]): void {
    const entry: Entry = { message, reply, admit, next: undefined };
    if (this.#first === undefined) this.#first = entry;
    else this.#last!.next = entry;
    this.#last = entry;
    if (++this.#size > CAPACITY) this.#waiting ??= entry;
    if (!this.#isRunning) this.#run(RESOLVED);
  }

  /** Handles messages until none is left. It waits first, so that no handler runs within the call of its sender. */
  async #run(ready: Promise<void>): Promise<void> {
    this.#isRunning = true;
    await ready;
    const handlers = this.#actor as Record<string, (message: Message, ctx: Queue) => unknown>;
    while (this.#first !== undefined) {
      const { message, reply, next } = this.#first;
      this.#first = next;
      this.#size--;
      this.#waiting?.admit?.();
      this.#waiting = this.#waiting?.next;

      let result = handlers[message.type]!(message, this);
      if (result instanceof Promise) result = await result;
      if (result instanceof LateReply) result.reply = reply;
      else reply?.(result);
    }
    this.#isRunning = false;
  }
}

/** Creates queues. */
export class ActorSystem implements Disposable {
  spawn(create: () => Actor): Queue {
    return new Queue(create());
  }

  [Symbol.dispose](): void {}
}
