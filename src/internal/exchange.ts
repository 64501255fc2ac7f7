/**
 * Replaces globals by wrappers for a short time, and puts back exactly what was there.
 * @module
 */

/** A global that can be exchanged. */
export interface Exchangeable {
  /** The object that has it. It is looked up each time, because fake timers replace `Date` itself. */
  readonly of: () => object;
  readonly name: string;
  /** Makes the wrapper. It is called again only if somebody has replaced the global, as a test may. */
  readonly wrap: (real: never) => object;
}

/** What each wrapper stands for. */
const reals: WeakMap<object, unknown> = new WeakMap();

/** How many exchanges are in force. */
let entered = 0;

/** What waits until none is. */
const waiting: (() => void)[] = [];

/** The state of one exchangeable global. */
class Slot {
  readonly #global: Exchangeable;
  readonly #isUnderneath: boolean;
  #real: unknown;
  #wrapper: object | undefined;
  /** The object that has the wrapper now. */
  #holder: Record<string, unknown> | undefined;

  constructor(global: Exchangeable, isUnderneath: boolean) {
    this.#global = global;
    this.#isUnderneath = isUnderneath;
  }

  get name(): string {
    return this.#global.name;
  }

  /** Returns `false` if the global is read-only. */
  enter(): boolean {
    const { of, name, wrap } = this.#global;
    let holder = of() as Record<string, unknown> | null;
    // Writing to an object that only inherits the property would leave it with one of its own.
    while (holder !== null && !Object.hasOwn(holder, name)) holder = Object.getPrototypeOf(holder);
    if (holder === null) return true;
    const found = holder[name];
    if (found !== this.#real) {
      this.#real = reals.get(found as object) ?? found;
      this.#wrapper = wrap(this.#real as never);
      if (!this.#isUnderneath) reals.set(this.#wrapper, this.#real);
    }
    if (!write(holder, name, this.#wrapper)) return false;
    this.#holder = holder;
    return true;
  }

  leave(): void {
    const holder = this.#holder;
    const { name } = this.#global;
    this.#holder = undefined;
    // What the program has put there meanwhile stays.
    if (holder !== undefined && holder[name] === this.#wrapper) write(holder, name, this.#real);
  }
}

/** Returns `false` if the property is read-only. An assignment is several times as fast as `Reflect.set`. */
function write(holder: Record<string, unknown>, name: string, value: unknown): boolean {
  try {
    holder[name] = value;
    return true;
  } catch {
    return false;
  }
}

/** Globals that are exchanged together. */
export class Exchange {
  readonly #slots: readonly Slot[];
  readonly #isUnderneath: boolean;
  #isEntered = false;
  #readOnly: string | undefined;

  /**
   * Other exchanges take the wrappers of one that `isUnderneath` for the real globals, and put them back. Enter and
   * leave such an exchange only {@linkcode whenNothingIsExchanged}.
   */
  constructor(globals: readonly Exchangeable[], { isUnderneath = false }: { readonly isUnderneath?: boolean } = {}) {
    this.#slots = globals.map((global) => new Slot(global, isUnderneath));
    this.#isUnderneath = isUnderneath;
  }

  /** Whether the wrappers are in place. */
  get isEntered(): boolean {
    return this.#isEntered;
  }

  /** The name of the first global that the latest {@linkcode Exchange.enter} could not replace, if there was one. */
  get readOnly(): string | undefined {
    return this.#readOnly;
  }

  /** Puts the wrappers in place, in the order of the globals. */
  enter(): void {
    if (this.#isEntered) return;
    this.#isEntered = true;
    if (!this.#isUnderneath) entered++;
    this.#readOnly = undefined;
    for (const slot of this.#slots) if (!slot.enter()) this.#readOnly ??= slot.name;
  }

  /** Puts back what was there. */
  leave(): void {
    if (!this.#isEntered) return;
    this.#isEntered = false;
    for (const slot of this.#slots) slot.leave();
    if (this.#isUnderneath || --entered > 0) return;
    while (waiting.length > 0) waiting.shift()!();
  }
}

/** Calls `act` once no exchange is in force, except those underneath. Returns a promise unless that is now. */
export function whenNothingIsExchanged(act: () => void): Promise<void> | undefined {
  if (entered === 0) return void act();
  return new Promise((resolve) => waiting.push(() => resolve(act())));
}

/** What a wrapper stands for, and any other value as it is. The library itself must not use the wrappers. */
export function unwrapped<T extends object>(value: T): T {
  return entered === 0 ? value : reals.get(value) as T ?? value;
}
