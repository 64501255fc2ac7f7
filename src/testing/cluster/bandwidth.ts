/**
 * The bandwidth between simulated hosts.
 * @module
 */

/** How long a connection sends on a slow link before the next one has its turn. */
const TURN_MS = 10;

/** A turn carries at least the payload of one Ethernet packet. */
const TURN_BYTES_MIN = 1_460;

/** The bandwidth from some hosts to others. */
interface Override {
  readonly from: ReadonlySet<string>;
  readonly to: ReadonlySet<string>;
  readonly bitsPerSecond: number;
}

/** A connection's turn on a link. */
interface LinkTurn {
  /** How many bytes the turn carries. */
  readonly bytes: number;
  /** The milliseconds until the last of them has left, including the wait for earlier turns. */
  readonly ms: number;
}

/** The speed of each link, which is one direction between two hosts. The connections of a link take turns on it. */
export class Bandwidth {
  readonly #now: () => number;
  // When the last turn of each link ends.
  readonly #freeAt: Map<string, number> = new Map();
  #bitsPerSecond = Infinity;
  #overrides: Override[] = [];

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Changes the bandwidth. With `from` and `to`, only between those hosts in that direction. */
  set(bitsPerSecond: number, from?: Iterable<string>, to?: Iterable<string>): void {
    if (from === undefined || to === undefined) {
      this.#bitsPerSecond = bitsPerSecond;
      this.#overrides = [];
    } else this.#overrides.push({ from: new Set(from), to: new Set(to), bitsPerSecond });
  }

  /** Reserves the next turn of a link for up to `bytesMax` bytes. Returns undefined if the link has no limit. */
  reserve(from: string, to: string, bytesMax: number): LinkTurn | undefined {
    const override = this.#overrides.findLast((one) => one.from.has(from) && one.to.has(to));
    const bytesPerMs = (override?.bitsPerSecond ?? this.#bitsPerSecond) / 8_000;
    if (bytesPerMs === Infinity || from === to) return undefined;
    const bytes = Math.min(bytesMax, Math.max(TURN_BYTES_MIN, Math.floor(bytesPerMs * TURN_MS)));
    const link = `${from} ${to}`;
    const freeAt = Math.max(this.#now(), this.#freeAt.get(link) ?? 0) + bytes / bytesPerMs;
    this.#freeAt.set(link, freeAt);
    return { bytes, ms: freeAt - this.#now() };
  }
}
