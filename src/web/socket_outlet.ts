import { within } from "../spi.ts";
import type { Subscribe } from "./browser/wire.ts";
import type { ClientFailure } from "./failure.ts";
import { CREDIT_MAX } from "./limits.ts";
import type { Page } from "./pages.ts";
import type { Session } from "./session.ts";
import type { Outlet, Source } from "./sources.ts";

/** A subscription on a socket, with its credit. */
export class SocketOutlet implements Outlet {
  readonly request: Subscribe;
  /** Until it is open, if a call that overtook it would be missed. */
  opening: PromiseWithResolvers<void> | undefined;
  readonly #session: Session;
  readonly #n: number;
  #credit: number;
  #source: Source | undefined;

  constructor(session: Session, n: number, request: Subscribe) {
    const { op, after, last, credit = 0 } = request;
    this.request = request;
    this.#session = session;
    this.#n = n;
    this.#credit = Math.min(credit, CREDIT_MAX);
    const beginsNow = op === "follow" && (after === undefined || last !== undefined);
    if (op === "presence" || beginsNow) this.opening = Promise.withResolvers();
  }

  attach(source: Source): void {
    this.#source = source;
    this.#opened();
  }

  grant(credit: number): void {
    this.#credit = Math.min(this.#credit + credit, CREDIT_MAX);
    this.wake();
  }

  wake(): void {
    this.#source?.wake();
  }

  /** Returns whether the subscription is open. */
  setPresence(text: string): boolean {
    this.#source?.set?.(text);
    return this.#source !== undefined;
  }

  close(): void {
    this.#source?.close();
    this.#source = undefined;
    this.#opened();
  }

  isFull(): boolean {
    return this.#session.isFull();
  }

  room(): number {
    return this.#credit <= 0 || this.#session.isFull() ? 0 : this.#credit;
  }

  page(page: Page): void {
    this.#credit -= page.items.length;
    this.#session.write(within(page.fields, (fields) => `{"n":${this.#n},${fields}}`));
  }

  latest(name: string, text: string | undefined): void {
    this.#session.write(frameOf(this.#n, name, text));
  }

  finish(): void {
    this.latest("isLast", "true");
    this.#session.unsubscribe(this.#n);
  }

  ended(failure?: ClientFailure): void {
    if (failure === undefined) this.#session.dismiss("closing");
    else this.#session.unsubscribe(this.#n, failure);
  }

  #opened(): void {
    this.opening?.resolve();
    this.opening = undefined;
  }
}

/** A frame with one field besides its number. `text` is that of a value; without it the field is left out. */
export function frameOf(n: number, name: string, text: string | undefined): string {
  return text === undefined ? `{"n":${n}}` : within(text, (json) => `{"n":${n},"${name}":${json}}`);
}
