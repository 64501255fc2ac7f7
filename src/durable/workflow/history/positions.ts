/**
 * Finds the items of a long list by name. A `Map` would take 7 MB of the heap for 150,000 of them; this takes none.
 * @module
 */

/** Names may come from outside, and must not be able to collide on purpose. No result depends on the seed. */
// deno-lint-ignore cinema/pure-core
const SEED = Math.random() * 2 ** 32 | 0;

/** Never 0, which marks a free slot. */
function hashOf(name: string): number {
  let hash = SEED;
  for (let at = 0; at < name.length; at++) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash || 1;
}

/** A hash table with linear probing. Its owner tells it of each change of the list. */
export class Positions {
  readonly #nameAt: (at: number) => string | undefined;
  /** By slot. Their length is a power of two, and at least half of the slots are free. */
  #hashes = new Int32Array(64);
  #positions = new Int32Array(64);
  #size = 0;

  constructor(nameAt: (at: number) => string | undefined) {
    this.#nameAt = nameAt;
  }

  get size(): number {
    return this.#size;
  }

  /** The position of the named item, if it was added. */
  get(name: string): number | undefined {
    const hash = hashOf(name);
    for (let slot = this.#wrap(hash); this.#hashes[slot] !== 0; slot = this.#wrap(slot + 1)) {
      const at = this.#positions[slot]!;
      if (this.#hashes[slot] === hash && this.#nameAt(at) === name) return at;
    }
    return undefined;
  }

  add(name: string, at: number): void {
    if (2 * ++this.#size > this.#hashes.length) this.#grow();
    this.#insert(hashOf(name), at);
  }

  move(name: string, from: number, to: number): void {
    this.#positions[this.#slotOf(name, from)] = to;
  }

  remove(name: string, at: number): void {
    this.#size--;
    let slot = this.#slotOf(name, at);
    this.#hashes[slot] = 0;
    // A search would now stop before the items that follow.
    while (this.#hashes[slot = this.#wrap(slot + 1)] !== 0) {
      const hash = this.#hashes[slot]!;
      this.#hashes[slot] = 0;
      this.#insert(hash, this.#positions[slot]!);
    }
  }

  #slotOf(name: string, at: number): number {
    let slot = this.#wrap(hashOf(name));
    while (this.#positions[slot] !== at) slot = this.#wrap(slot + 1);
    return slot;
  }

  #insert(hash: number, at: number): void {
    let slot = this.#wrap(hash);
    while (this.#hashes[slot] !== 0) slot = this.#wrap(slot + 1);
    this.#hashes[slot] = hash;
    this.#positions[slot] = at;
  }

  #grow(): void {
    const [hashes, positions] = [this.#hashes, this.#positions];
    this.#hashes = new Int32Array(2 * hashes.length);
    this.#positions = new Int32Array(2 * hashes.length);
    for (const [slot, hash] of hashes.entries()) if (hash !== 0) this.#insert(hash, positions[slot]!);
  }

  #wrap(slot: number): number {
    return slot & (this.#hashes.length - 1);
  }
}
