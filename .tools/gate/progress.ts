/** How often the status is shown. A terminal has one line for it, and a log gets a new line each time. */
const INTERVAL_MS = { terminal: 250, log: 15_000 };

const ERASE_LINE = "\r\x1b[K";

/** Shows how many tests are done and which steps run, until it is stopped. */
export class Progress {
  /** The names of the running steps. */
  readonly steps: Set<string> = new Set();
  readonly #start = performance.now();
  readonly #isTerminal = Deno.stdout.isTerminal();
  readonly #timer = setInterval(() => this.#show(), INTERVAL_MS[this.#isTerminal ? "terminal" : "log"]);
  #done = 0;

  /** Counts a test that has ended. */
  count(): void {
    this.#done++;
  }

  /** Prints text above the status. */
  print(text: string): void {
    this.#replaceStatus("");
    console.log(text);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#replaceStatus("");
  }

  #show(): void {
    const seconds = Math.round((performance.now() - this.#start) / 1000);
    const done = this.#done > 0 ? `${this.#done} tests done; ` : "";
    const status = `[${seconds} s] ${done}running: ${[...this.steps].join("; ")}`;
    // A line that wraps could not be erased.
    if (this.#isTerminal) this.#replaceStatus(status.slice(0, (Deno.consoleSize().columns || 80) - 1));
    else console.log(status);
  }

  #replaceStatus(status: string): void {
    if (this.#isTerminal) Deno.stdout.writeSync(new TextEncoder().encode(ERASE_LINE + status));
  }
}
