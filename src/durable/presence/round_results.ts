/**
 * Reports and notices are sent by loops in which changes gather. A call may have to wait until a change is through.
 * @module
 */

/**
 * The results of a loop, each round of which deals with all changes that were made before it began. A round that fails,
 * or never happens, has the result `false`.
 */
export class RoundResults<T> {
  #current: PromiseWithResolvers<T | false> | undefined;
  #next: PromiseWithResolvers<T | false> | undefined;
  #isClosed = false;

  /** The result of the round that deals with the latest change. */
  get latest(): Promise<T | false> {
    return (this.#next ?? this.#current)?.promise ?? Promise.resolve(false);
  }

  /** Notes a change for the next round. */
  changed(): void {
    if (!this.#isClosed) this.#next ??= Promise.withResolvers();
  }

  /** Begins a round. */
  begin(): void {
    this.#current = this.#next ?? Promise.withResolvers();
    this.#next = undefined;
  }

  /** Gives the round that has begun its result, unless it has one. */
  end(result: T | false): void {
    this.#current?.resolve(result);
  }

  /** The loop has ended. */
  close(): void {
    this.#isClosed = true;
    this.end(false);
    this.#next?.resolve(false);
  }
}
