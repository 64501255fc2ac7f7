/**
 * The order in which many workflows are cancelled or terminated. Each end sets others going: it frees a slot of a
 * queue, and gives a parent a `Rejection`. So those that would react go first.
 * @module
 */

import { workflow, type WorkflowRef } from "../../../src/spi.ts";
import { READ_TIMEOUT_MS, WITHDRAWAL_MS } from "../limits.ts";
import type { ReachedKind } from "./census.ts";

interface Address {
  readonly kind: string;
  readonly key: string;
}

/** Looks at the workflows of one repair, and then orders them. */
export class StopOrder {
  readonly #kind: ReachedKind;
  /** Those that wait in a queue, or only for children that do; with those children. */
  readonly #queued: Map<string, readonly Address[]> = new Map();
  /** The key of a workflow that waits for this one. */
  readonly #callers: Map<string, string> = new Map();

  constructor(kind: ReachedKind) {
    this.#kind = kind;
  }

  /** Finds out what a workflow waits for. */
  async look(key: string): Promise<void> {
    const self = { kind: this.#kind.name, key };
    const children = await this.#childrenOf(self);
    for (const child of children ?? []) if (child.kind === self.kind) this.#callers.set(child.key, key);
    if (await this.#areQueued(children)) this.#queued.set(key, children ?? []);
  }

  /**
   * Groups the keys, which come oldest first. A group must be done before the next begins. Parents precede their
   * children, and what waits in a queue precedes what has a slot, from the end of the queue.
   */
  groupsOf(keys: readonly string[]): string[][] {
    const groups: string[][] = [];
    for (const key of keys.toReversed()) {
      const above = new Set<string>();
      for (let at = this.#callers.get(key); at !== undefined && !above.has(at); at = this.#callers.get(at)) {
        above.add(at);
      }
      (groups[2 * above.size + (this.#queued.has(key) ? 0 : 1)] ??= []).push(key);
    }
    return Object.values(groups);
  }

  /** Gives the children of a stopped workflow a moment to leave their queues. It never rejects. */
  async childrenGone(key: string): Promise<void> {
    const children = this.#queued.get(key) ?? [];
    await Promise.allSettled(children.map(async (child) => {
      // One that others wait for goes on.
      const { parent } = await this.#ref(child).status({ timeout: READ_TIMEOUT_MS });
      if (parent?.kind === this.#kind.name && parent.key === key) {
        await this.#ref(child).result({ timeout: WITHDRAWAL_MS });
      }
    }));
  }

  /** The children that a workflow waits for; undefined if it waits in its queue. */
  async #childrenOf(address: Address): Promise<Address[] | undefined> {
    const ref = this.#ref(address);
    const { waits } = await ref.status({ timeout: READ_TIMEOUT_MS });
    if (waits === "queue") return undefined;
    const history = waits === undefined ? undefined : await ref.history({ timeout: READ_TIMEOUT_MS });
    return history?.entries.flatMap(({ kind, status, target }) =>
      kind === "call" && status === "pending" ? target! : []
    ) ??
      [];
  }

  /** Whether a workflow with these children waits for nothing but a slot. */
  async #areQueued(children: readonly Address[] | undefined): Promise<boolean> {
    for (const child of children ?? []) if (!await this.#areQueued(await this.#childrenOf(child))) return false;
    return children?.length !== 0;
  }

  #ref({ kind, key }: Address): WorkflowRef<unknown, unknown, never> {
    return this.#kind.view.entities.at(workflow<unknown, unknown>(kind), key);
  }
}
