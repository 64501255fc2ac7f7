/**
 * A thread module whose handlers need a resource of `use`.
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor } from "../../../mod.ts";
import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { type Protocol, protocol } from "../../../remote/mod.ts";

/** Counts its rows in memory that the main thread shares. */
class Database implements Disposable {
  readonly #rows: Int32Array;
  #isOpen = true;

  constructor(rows: Int32Array) {
    this.#rows = rows;
  }

  insert(): void {
    if (this.#isOpen) Atomics.add(this.#rows, 0, 1);
  }

  [Symbol.dispose](): void {
    this.#isOpen = false;
  }
}

class Saver extends MethodActor {
  readonly #database: Database;

  constructor(database: Database) {
    super();
    this.#database = database;
  }

  ping(): void {}

  async save({ ms = 5 }: { ms?: number }, ctx: ContextOf<Saver>): Promise<void> {
    await ctx.sleep(ms);
    this.#database.insert();
  }

  insert(): void {
    this.#database.insert();
  }

  /** Inserts a row, and then blocks the thread. */
  compute({ ms }: { ms: number }): void {
    this.#database.insert();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  }

  hang(_: object, ctx: ContextOf<Saver>): Promise<void> {
    return ctx.sleep(3_600_000);
  }
}

export const Saving: Protocol<MessagesOf<Saver>> = protocol(Saver, ["ping", "save", "insert", "compute", "hang"]);

export const Savers: ThreadModule<Int32Array> = threadModule<Int32Array>(import.meta.url, (thread) => {
  const database = thread.use(new Database(thread.data));
  thread.node.register("saver", thread.system.spawn(() => new Saver(database)), Saving);
});
