/**
 * Lets a caller wait until a loop that sends changes in batches has processed the latest change.
 * @module
 */

/**
 * The results of a batching loop. Each round (iteration) processes all changes that were made before it started. A
 * round that fails or never runs has the result `false`.
 */
export class RoundResults<T> {
  #current: PromiseWithResolvers<T | false> | undefined;
  #next: PromiseWithResolvers<T | false> | undefined;
  #isClosed = false;

  /** The result of the loop iteration that processes the latest change. */
  get latest(): Promise<T | false> {
    return (this.#next ?? this.#current)?.promise ?? Promise.resolve(false);
  }

  /** Records that there is a change for the next iteration to process. */
  changed(): void {
    if (!this.#isClosed) this.#next ??= Promise.withResolvers();
  }

  /** Starts an iteration, which covers all changes recorded so far. */
  begin(): void {
    this.#current = this.#next ?? Promise.withResolvers();
    this.#next = undefined;
  }

  /** Sets the result of the current iteration, unless it already has one. */
  end(result: T | false): void {
    this.#current?.resolve(result);
  }

  /** Resolves all pending results to `false`. Called when the loop ends. */
  close(): void {
    this.#isClosed = true;
    this.end(false);
    this.#next?.resolve(false);
  }
}
