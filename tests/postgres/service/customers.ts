/**
 * Clients of `examples/service/` that keep their own books of everything that it has acknowledged.
 *
 * @module
 */

import { delay } from "@std/async";
import type { SeededRandom } from "../../../src/testing/spi.ts";

const WALLETS = 200;
/** So much that no small transfer is refused, and so little that each large one is: the books need not ask. */
const START_CENTS = 100_000_000;
const TOO_MANY_CENTS = 1_000_000_000;
const DELAY_MS_MAX = 20_000;
/** How long after its time a transfer counts as late. */
const SETTLE_MS = 20_000;
/** How long a request is repeated, or a late transfer is waited for, before that is a failure. */
const PATIENCE_MS = 90_000;

/** Sends requests to the service, and records each that it acknowledges. */
export class Customers {
  /** How long each acknowledged request took, with its repeats. */
  readonly waitsMs: number[] = [];
  deposits = 0;
  repeats = 0;
  /** How each acknowledged transfer must end. */
  readonly transfers: Map<string, "done" | "undone"> = new Map();
  readonly #cents: number[] = Array(WALLETS).fill(START_CENTS);
  /** Wallets whose balance the books cannot know, because a request for them was never answered. */
  readonly #unsure: Set<number> = new Set();
  readonly #urls: readonly URL[];
  readonly #random: SeededRandom;

  constructor(urls: readonly URL[], random: SeededRandom) {
    this.#urls = urls;
    this.#random = random;
  }

  /** Opens and fills the wallets. */
  async open(): Promise<void> {
    for (const [wallet, cents] of this.#cents.entries()) {
      await this.#request("PUT", `/wallets/${wallet}`);
      await this.#request("PUT", `/wallets/${wallet}/deposits/start`, { cents });
    }
  }

  /** Makes one deposit or transfer. It is never sent again once it is acknowledged, so a loss would stay. */
  async act(): Promise<void> {
    const began = performance.now();
    await (this.#below(2) === 0 ? this.#deposit() : this.#transfer());
    this.waitsMs.push(performance.now() - began);
  }

  /** Waits for the transfers to end, and lists where the service differs from the books. */
  async audit(): Promise<string[]> {
    const problems: string[] = [];
    await delay(DELAY_MS_MAX + SETTLE_MS);
    const end = performance.now() + PATIENCE_MS;
    // The wallets come first, because a question to a transfer could wake one that the service has forgotten.
    for (const [wallet, expected] of this.#cents.entries()) {
      if (this.#unsure.has(wallet)) continue;
      let { cents } = await this.#request("GET", `/wallets/${wallet}`);
      if (cents !== expected) console.log(`/wallets/${wallet} differs from the books: a transfer may be late`);
      while (cents !== expected && performance.now() < end) {
        await delay(1_000);
        ({ cents } = await this.#request("GET", `/wallets/${wallet}`));
      }
      if (cents !== expected) problems.push(`/wallets/${wallet} has ${cents} cents, and should have ${expected}`);
    }
    for (const [path, expected] of this.transfers) {
      const { status } = await this.#request("GET", path);
      if (status !== expected) problems.push(`${path} is ${status}, and should be ${expected}`);
    }
    return problems;
  }

  async #deposit(): Promise<void> {
    const [wallet, cents] = [this.#below(WALLETS), 1 + this.#below(10_000)];
    await this.#change([wallet], `/wallets/${wallet}/deposits/${crypto.randomUUID()}`, { cents });
    this.#cents[wallet]! += cents;
    this.deposits++;
  }

  async #transfer(): Promise<void> {
    const path = `/transfers/${crypto.randomUUID()}`;
    const from = this.#below(WALLETS);
    const to = this.#below(WALLETS * 1.1); // some of them do not exist
    const cents = this.#below(20) === 0 ? TOO_MANY_CENTS : 1 + this.#below(10_000);
    const delayMs = this.#below(2) * this.#below(DELAY_MS_MAX);
    await this.#change([from, to], path, { from: `${from}`, to: `${to}`, cents, delayMs });
    const isRefused = to >= WALLETS || cents === TOO_MANY_CENTS;
    this.transfers.set(path, isRefused ? "undone" : "done");
    if (isRefused) return;
    this.#cents[from]! -= cents;
    this.#cents[to]! += cents;
  }

  async #change(wallets: readonly number[], path: string, body: object): Promise<void> {
    try {
      await this.#request("PUT", path, body);
    } catch (error) {
      for (const wallet of wallets) this.#unsure.add(wallet);
      throw error;
    }
  }

  /** Sends a request to any node, and to the next one while there is no connection or the status is 503. */
  async #request(method: string, path: string, body?: object): Promise<{ status?: string; cents?: number }> {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    for (let n = this.#below(this.#urls.length); !signal.aborted; n++) {
      const url = new URL(path, this.#urls[n % this.#urls.length]);
      const { status, text } = await fetch(url, { method, body: JSON.stringify(body), signal })
        .then(async (response) => ({ status: response.status, text: await response.text() }))
        .catch((error) => ({ status: 503, text: `${error}` }));
      if (status < 300 || (method === "GET" && status === 404)) return JSON.parse(text);
      if (status !== 503) throw new Error(`${method} ${path} was answered with ${status}: ${text}`);
      this.repeats++;
      await delay(Math.min(25 * 2 ** n, 1_000));
    }
    throw new Error(`${method} ${path} got no answer in ${PATIENCE_MS} ms`);
  }

  #below(bound: number): number {
    return Math.floor(this.#random.next() * bound);
  }
}
