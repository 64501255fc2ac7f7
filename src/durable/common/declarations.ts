/**
 * The order in which kinds are declared. A kind that is declared after it was hosted shows that its module has run
 * again, as by hot reload, while the entities have kept the earlier code.
 * @module
 */

/** All copies of this library count together, because a reload may bring a new copy. */
const DECLARATIONS = Symbol.for("@cinema/cinema declarations 1");

interface Declarations {
  count: number;
  readonly numbers: WeakMap<object, number>;
}

function declarations(): Declarations {
  return (globalThis as { [DECLARATIONS]?: Declarations })[DECLARATIONS] ??= { count: 0, numbers: new WeakMap() };
}

/** Freezes a new kind, and notes its position in the order. */
export function declared<K extends object>(kind: K): K {
  const all = declarations();
  all.numbers.set(kind, ++all.count);
  return Object.freeze(kind);
}

/** How many kinds have been declared so far. */
export function declarationCount(): number {
  return declarations().count;
}

/** Whether a kind was declared after the first `count` ones. */
export function isDeclaredAfter(kind: object, count: number): boolean {
  return (declarations().numbers.get(kind) ?? 0) > count;
}
