/**
 * Decides which actor of an exclusive key may run.
 * @module
 */

/** An actor that has a key, or waits for it. */
export interface KeyHolder {
  /** Set if the actor belongs to an earlier owner of the shard: the id of that node. */
  readonly node?: string;
  /** Called when all earlier holders of the key have released it, unless there were none. */
  acquired?(): void;
}

/** A first-in, first-out lock for each key of a shard, by entity id. */
export class KeyLocks {
  /** Called when the last holder of a key has released it. */
  onFree: ((entityId: string) => void) | undefined;
  readonly #queues: Map<string, KeyHolder[]> = new Map();

  /** The entity ids that are locked. */
  ids(): string[] {
    return [...this.#queues.keys()];
  }

  holderOf(entityId: string): KeyHolder | undefined {
    return this.#queues.get(entityId)?.[0];
  }

  /** Gives a key to `holder`, or queues `holder` for it. */
  request(entityId: string, holder: KeyHolder): void {
    const queue = this.#queues.get(entityId);
    if (queue === undefined) this.#queues.set(entityId, [holder]);
    else queue.push(holder);
  }

  /** Removes `holder`, whether it has the key or still waits. */
  release(entityId: string, holder: KeyHolder): void {
    const queue = this.#queues.get(entityId)!;
    const position = queue.indexOf(holder);
    queue.splice(position, 1);
    if (queue.length === 0) {
      this.#queues.delete(entityId);
      this.onFree?.(entityId);
    } else if (position === 0) queue[0]!.acquired?.();
  }
}
