/**
 * Actors by key that record the order of their messages, and connections that a test can break. This file also runs in
 * an earlier release.
 * @module
 */

import { ask, MessageError, MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, type Entities, entity } from "@cinema/cinema/durable";
import type { Connection, Transport } from "@cinema/cinema/remote";
import { inProcess } from "../../remote/transport/transport.ts";

/** A numbered message. Its text sets its size. */
export interface Page {
  readonly n: number;
  readonly text?: string;
}

class Notebook extends MethodActor {
  readonly #pages: number[] = [];
  add({ n }: Page): void {
    this.#pages.push(n);
  }
  pages(): number[] {
    return this.#pages;
  }
}

class Book extends DurableMethodActor<{ pages: number[] }> {
  add({ n }: Page): void {
    this.state.pages.push(n);
  }
  pages(): number[] {
    return this.state.pages;
  }
}

const Notebooks = entity<Notebook>("notebook");
const Books = entity<Book>("book");

export const KINDS = ["in-memory", "durable"] as const;
export const WAYS = ["ask", "tell", "trySend", "idempotent ask"] as const;

/** Identifies one actor. */
export interface BookId {
  readonly kind: typeof KINDS[number];
  readonly key: string;
}

const TIMEOUT = { timeout: 120_000 };

/** Hosts one kind of actor, or both. */
export function hostBooks(entities: Entities, kinds: readonly BookId["kind"][] = KINDS): void {
  if (kinds.includes("in-memory")) entities.hostInMemory(Notebooks, () => new Notebook());
  if (kinds.includes("durable")) entities.host(Books, () => new Book({ pages: [] }));
}

/** Sends a page. Resolves with `"answered"`, the outcome of a failed ask, or the result of a tell. */
export async function addPage(entities: Entities, id: BookId, way: typeof WAYS[number], page: Page): Promise<string> {
  const book = entities.at(kindOf(id), id.key, way === "idempotent ask" ? { idempotencyKey: `${page.n}` } : {});
  if (way === "trySend") return book.trySend({ type: "add", ...page });
  if (way === "tell") return await tell(book).add(page);
  try {
    await ask(book).add(page, TIMEOUT);
    return "answered";
  } catch (error) {
    if (error instanceof MessageError) return error.outcome;
    throw error;
  }
}

/** Returns the numbers of an actor's pages, in the order in which it has handled them. */
export function pagesOf(entities: Entities, id: BookId): Promise<number[]> {
  return ask(entities.at(kindOf(id), id.key)).pages({}, TIMEOUT);
}

/** Returns the numbers that are not above their predecessor. */
export function outOfOrder(numbers: readonly number[]): number[] {
  return numbers.filter((n, i) => i > 0 && n <= numbers[i - 1]!);
}

/** Wraps a transport, and appends each connection that it dials to `dialled`. */
export function recordingDials(transport: Transport, dialled: Connection[]): Transport {
  return inProcess({
    listen: (address, options) => transport.listen(address, options),
    async connect(address, options) {
      const connection = await transport.connect(address, options);
      dialled.push(connection);
      return connection;
    },
  });
}

function kindOf({ kind }: BookId): typeof Notebooks {
  // Both kinds have the same messages.
  return kind === "durable" ? Books as unknown as typeof Notebooks : Notebooks;
}
