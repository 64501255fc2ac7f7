/**
 * The order in which many workflows are cancelled or terminated. Stopping one can wake others: it frees a slot
 * of a queue, and gives a parent a `Rejection`. So those that would react are stopped first.
 * @module
 */

import { entityIdOf, workflow, type WorkflowRef } from "../../entities/spi.ts";
import { READ_TIMEOUT_MS, WITHDRAWAL_MS } from "../limits.ts";
import type { ReachedKind } from "./inventory.ts";

interface WorkflowAddress {
  readonly kind: string;
  readonly key: string;
}

/** The order in which one repair stops its workflows. It first looks at what each of them waits for. */
export class RepairOrder {
  readonly #kind: ReachedKind;
  /** The workflows that wait in a queue, or only for children that do. The values are those children. */
  readonly #queued: Map<string, readonly WorkflowAddress[]> = new Map();
  /** For the key of a workflow, the keys of the children of the same kind that it waits for. */
  readonly #calls: Map<string, readonly string[]> = new Map();
  /** Whether a child waits for nothing but a slot, by entity id. Many parents can share a child. */
  readonly #verdicts: Map<string, boolean> = new Map();

  constructor(kind: ReachedKind) {
    this.#kind = kind;
  }

  /** Finds out what a workflow waits for. */
  async look(key: string): Promise<void> {
    const self = { kind: this.#kind.name, key };
    const children = await this.#childrenOf(self);
    const ofSameKind = children?.filter(({ kind }) => kind === self.kind) ?? [];
    if (ofSameKind.length > 0) this.#calls.set(key, ofSameKind.map((child) => child.key));
    if (await this.#areQueued(children, new Set())) this.#queued.set(key, children ?? []);
  }

  /**
   * Groups the keys, which come oldest first. A group must be done before the next begins. Parents precede their
   * children, and what waits in a queue precedes what has a slot, from the end of the queue.
   */
  groupsOf(keys: readonly string[]): string[][] {
    const depths = this.#depths();
    const groups: string[][] = [];
    for (const key of keys.toReversed()) {
      const rank = 2 * (depths.get(key) ?? 0) + (this.#queued.has(key) ? 0 : 1);
      (groups[rank] ??= []).push(key);
    }
    return Object.values(groups);
  }

  /** The length of the longest chain of callers above each child. Calls that form a cycle add nothing to it. */
  #depths(): Map<string, number> {
    const callersLeft = new Map<string, number>();
    for (const child of [...this.#calls.values()].flat()) callersLeft.set(child, (callersLeft.get(child) ?? 0) + 1);
    const depths = new Map<string, number>();
    const ready = [...this.#calls.keys()].filter((key) => !callersLeft.has(key));
    for (const key of ready) {
      for (const child of this.#calls.get(key) ?? []) {
        depths.set(child, (depths.get(key) ?? 0) + 1);
        callersLeft.set(child, callersLeft.get(child)! - 1);
        if (callersLeft.get(child) === 0) ready.push(child);
      }
    }
    return depths;
  }

  /** Gives the children of a stopped workflow a moment to leave their queues. It never rejects. */
  async childrenGone(key: string): Promise<void> {
    const children = this.#queued.get(key) ?? [];
    await Promise.allSettled(children.map(async (child) => {
      // A child of another parent is not stopped, so there is nothing to wait for.
      const { parent } = await this.#ref(child).status({ timeout: READ_TIMEOUT_MS });
      if (parent?.kind === this.#kind.name && parent.key === key) {
        await this.#ref(child).result({ timeout: WITHDRAWAL_MS });
      }
    }));
  }

  /** The children that a workflow waits for; undefined if it waits in its queue. */
  async #childrenOf(address: WorkflowAddress): Promise<WorkflowAddress[] | undefined> {
    const ref = this.#ref(address);
    const { waits } = await ref.status({ timeout: READ_TIMEOUT_MS });
    if (waits === "queue") return undefined;
    const history = waits === undefined ? undefined : await ref.history({ timeout: READ_TIMEOUT_MS });
    const calls = history?.entries.filter(({ kind, status }) => kind === "call" && status === "pending") ?? [];
    return calls.map(({ target }) => target!);
  }

  /** Whether a workflow with these children waits for nothing but a slot. `entered` ends a cycle of calls. */
  async #areQueued(children: readonly WorkflowAddress[] | undefined, entered: Set<string>): Promise<boolean> {
    for (const child of children ?? []) {
      const id = entityIdOf(child.kind, child.key);
      if (!this.#verdicts.has(id) && !entered.has(id)) {
        entered.add(id);
        this.#verdicts.set(id, await this.#areQueued(await this.#childrenOf(child), entered));
      }
      if (!this.#verdicts.get(id)) return false;
    }
    return children?.length !== 0;
  }

  #ref({ kind, key }: WorkflowAddress): WorkflowRef<unknown, unknown, never> {
    return this.#kind.view.entities.at(workflow<unknown, unknown>(kind), key);
  }
}
