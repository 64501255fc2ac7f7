/**
 * A small WebDriver client. Playwright drives only its own builds of Firefox and WebKit, and not those of a system.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { freePort } from "../../../.tools/postgres/server.ts";
import { kill } from "../../../examples/support/kill.ts";
import { toLines } from "../../support/to_lines.ts";
import { eventually, tempFolder, WAIT_MS } from "./check.ts";
import type { Launch } from "./engines.ts";

/** WebDriver's code of the Enter key. */
export const ENTER = "\uE007";

/** The key under which WebDriver returns the id of an element. */
const ELEMENT_KEY = "element-6066-11e4-a52e-4f735466cecf";

/** A browser that reaches only 127.0.0.1. Its methods act on the current tab. */
export class DrivenBrowser implements AsyncDisposable {
  readonly #engine: string;
  readonly #sessionUrl: string;
  readonly #resources: AsyncDisposableStack;

  private constructor(engine: string, sessionUrl: string, resources: AsyncDisposableStack) {
    this.#engine = engine;
    this.#sessionUrl = sessionUrl;
    this.#resources = resources;
  }

  /** Starts the engine's driver and a browser with an empty profile. */
  static async open(engine: string, launch: Launch): Promise<DrivenBrowser> {
    await using stack = new AsyncDisposableStack();
    const home = await tempFolder(stack);
    const env: Record<string, string> = { HOME: home, TMPDIR: home, PATH: Deno.env.get("PATH")! };
    if (launch.xvfb !== undefined) env["DISPLAY"] = await startDisplay(stack, launch.xvfb);
    const refuser = `127.0.0.1:${startRefusingProxy(stack)}`;
    const port = freePort();
    const args = [`--port=${port}`, ...launch.args ?? []];
    // The driver gets no other variables, because one such as `no_proxy` could open a way around the proxy.
    const command = new Deno.Command(launch.driver, { args, env, clearEnv: true, stdout: "null", stderr: "null" });
    stack.adopt(command.spawn(), async (driver) => void await kill(driver));
    const driverUrl = `http://127.0.0.1:${port}`;
    await eventually(() => request("GET", `${driverUrl}/status`));

    const proxy = { proxyType: "manual", httpProxy: refuser, sslProxy: refuser, noProxy: launch.directHosts };
    const alwaysMatch = { ...launch.capabilities, proxy, timeouts: { script: WAIT_MS, pageLoad: WAIT_MS } };
    const session = await request<NewSession>("POST", `${driverUrl}/session`, { capabilities: { alwaysMatch } });
    const sessionUrl = `${driverUrl}/session/${session.sessionId}`;
    stack.defer(() => request("DELETE", sessionUrl).catch(console.log));
    await request("POST", `${sessionUrl}/window/rect`, { width: 1280, height: 900 });
    console.log(`Started ${engine} ${session.capabilities.browserVersion}.`);
    return new DrivenBrowser(engine, sessionUrl, stack.move());
  }

  async goto(url: string): Promise<void> {
    await this.#command("POST", "/url", { url });
  }

  async reload(): Promise<void> {
    await this.#command("POST", "/refresh", {});
  }

  /** Starts to go back. The driver's own command can wait in vain for a page from the back-forward cache to load. */
  async back(): Promise<void> {
    await this.evaluate("void setTimeout(() => history.back())");
  }

  /** Evaluates an expression in the page, and awaits its value as JSON. To set a global, assign to `window`. */
  async evaluate<T = unknown>(expression: string): Promise<T> {
    const script = `const [done] = arguments;
      (async () => (${expression}))().then(
        (value) => done(JSON.stringify({ value })),
        (error) => done(JSON.stringify({ error: String(error) })),
      );`;
    const { value, error } = JSON.parse(await this.#command<string>("POST", "/execute/async", { script, args: [] }));
    if (error !== undefined) throw new Error(`The page throws ${error}, in: ${expression}`);
    return value;
  }

  /** Waits until an expression has this value. The page may be loading meanwhile. */
  async reaches(expression: string, expected: unknown): Promise<void> {
    await eventually(async () => assertEquals(await this.evaluate(expression), expected));
  }

  /** Waits until the first element of a selector has a matching text. */
  async shows(selector: string, pattern: RegExp): Promise<void> {
    const text = `document.querySelector(${JSON.stringify(selector)}).textContent`;
    await eventually(async () => assertMatch(await this.evaluate<string>(text), pattern));
  }

  /** Clicks an element as soon as there is one. A selector that starts with a slash is an XPath. */
  async click(selector: string): Promise<void> {
    await this.#actOn(selector, "click", {});
  }

  async type(selector: string, text: string): Promise<void> {
    await this.#actOn(selector, "value", { text });
  }

  /** Opens a page in a new window, which becomes the current tab. A new tab of WebKit would stay hidden. */
  async openTab(url: string): Promise<void> {
    const { handle } = await this.#command<{ handle: string }>("POST", "/window/new", { type: "window" });
    await this.#command("POST", "/window", { handle });
    await this.goto(url);
  }

  /** Closes the current tab, and switches to one that remains. */
  async closeTab(): Promise<void> {
    const [handle] = await this.#command<string[]>("DELETE", "/window");
    await this.#command("POST", "/window", { handle });
  }

  /** Leaves one blank tab. */
  async reset(): Promise<void> {
    const { length } = await this.#command<string[]>("GET", "/window/handles");
    for (let tabs = length; tabs > 1; tabs--) await this.closeTab();
    await this.goto("about:blank");
  }

  /** Saves a picture in the folder that the variable SCREENSHOTS names, if it is set. */
  async screenshot(name: string): Promise<void> {
    const folder = Deno.env.get("SCREENSHOTS");
    if (!folder) return;
    const bytes = Uint8Array.fromBase64(await this.#command<string>("GET", "/screenshot"));
    await Deno.mkdir(folder, { recursive: true });
    await Deno.writeFile(`${folder}/${this.#engine}_${name}.png`, bytes);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  /** Finds the element again for each attempt, because the page may replace it before the action. */
  async #actOn(selector: string, action: string, body: object): Promise<void> {
    const query = { using: selector.startsWith("/") ? "xpath" : "css selector", value: selector };
    await eventually(async () => {
      const element = await this.#command<Record<string, string>>("POST", "/element", query);
      await this.#command("POST", `/element/${element[ELEMENT_KEY]}/${action}`, body);
    });
  }

  #command<T>(method: string, path: string, body?: object): Promise<T> {
    return request(method, this.#sessionUrl + path, body);
  }
}

interface NewSession {
  readonly sessionId: string;
  readonly capabilities: { readonly browserVersion: string };
}

async function request<T = void>(method: string, url: string, body?: object): Promise<T> {
  const response = await fetch(url, {
    method,
    headers: { "content-type": "application/json" },
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(2 * WAIT_MS),
  });
  const { value } = await response.json();
  if (!response.ok) throw new Error(`${value.error}: ${value.message} (${method} ${url} ${JSON.stringify(body)})`);
  return value;
}

/** Starts an X server on a free display, and returns the display's name. */
async function startDisplay(stack: AsyncDisposableStack, xvfb: string): Promise<string> {
  const args = ["-displayfd", "1", "-screen", "0", "1400x1000x24", "-nolisten", "tcp"];
  const server = new Deno.Command(xvfb, { args, stdout: "piped", stderr: "null" }).spawn();
  stack.defer(async () => {
    server.kill(); // Unlike SIGKILL, this lets the server remove its socket.
    await server.status;
  });
  for await (const number of toLines(server.stdout)) return `:${number}`;
  throw new Error("Xvfb has ended without a display");
}

/** Starts a proxy that forwards nothing, and returns its port. */
function startRefusingProxy(stack: AsyncDisposableStack): number {
  const listener = stack.use(Deno.listen({ hostname: "127.0.0.1", port: 0 }));
  (async () => {
    for await (const connection of listener) connection.close();
  })().catch(console.log);
  return listener.addr.port;
}
