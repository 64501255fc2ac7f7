/**
 * The server and the browser for the tests.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type Browser, chromium } from "playwright-core";

/** `main.ts` in a process of its own. Disposing of it kills that. */
export class Server implements AsyncDisposable {
  readonly port = freePort();
  /** What all of its runs have printed. */
  output = "";
  readonly #store: string;
  #kill: (() => Promise<unknown>) | undefined;

  constructor(store: string) {
    this.#store = store;
  }

  /** Kills the process, if there is one, and starts the next. */
  async restart(): Promise<void> {
    await this.#kill?.();
    const args = ["run", "--allow-all", "main.ts", `${this.port}`, this.#store];
    const child = spawn(Deno.execPath(), args, { cwd: import.meta.dirname, stdio: ["ignore", "pipe", "pipe"] });
    child.stderr.on("data", (chunk) => this.output += chunk);
    const closed = once(child, "close");
    this.#kill = () => (child.kill("SIGKILL"), closed);
    await new Promise<void>((resolve, reject) => {
      child.on("close", () => reject(new Error(`The server has ended: ${this.output}`)));
      child.stdout.on("data", (chunk) => {
        this.output += chunk;
        if (chunk.includes("Open http://")) resolve();
      });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kill?.();
  }
}

/** Starts the browser that the variable `CHROMIUM` names, or else the system's Chromium or Chrome. */
export function launchBrowser(): Promise<Browser> {
  const executablePath = Deno.env.get("CHROMIUM") ||
    ["/usr/bin/chromium", "/usr/bin/chromium-browser"].find(existsSync);
  return chromium.launch(executablePath ? { executablePath } : { channel: "chrome" });
}

function freePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}

/** Waits until a condition holds. */
export async function until(holds: () => boolean, timeoutMs = 90_000): Promise<void> {
  for (const signal = AbortSignal.timeout(timeoutMs); !holds();) await delay(50, undefined, { signal });
}
