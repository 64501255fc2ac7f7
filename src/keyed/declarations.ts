/**
 * Records the order in which kinds are declared, to detect stale code. If a kind is declared after it was hosted, its
 * module has run again, as in a hot reload, while the entities still run the earlier code.
 * @module
 */

/** All loaded copies of this library share one counter, because a hot reload may load a new copy. */
const DECLARATIONS = Symbol.for("@cinema/cinema declarations 1");

interface Declarations {
  count: number;
  readonly numbers: WeakMap<object, number>;
}

function declarations(): Declarations {
  return (globalThis as { [DECLARATIONS]?: Declarations })[DECLARATIONS] ??= { count: 0, numbers: new WeakMap() };
}

/** Freezes a new kind, and records its position in the declaration order. */
export function declared<K extends object>(kind: K): K {
  const all = declarations();
  all.numbers.set(kind, ++all.count);
  return Object.freeze(kind);
}

export function declarationCount(): number {
  return declarations().count;
}

/** Whether a kind was declared after the first `count` ones. */
export function isDeclaredAfter(kind: object, count: number): boolean {
  return (declarations().numbers.get(kind) ?? 0) > count;
}
