/**
 * Requests to an observer, and what their failures mean to the user.
 * @module
 */

import { textOf } from "../../../src/base/data/error_text.ts";
import { randomUuid } from "../../../src/base/random.ts";
import type { CommandContext } from "../command.ts";
import { UnavailableError, UsageError } from "../errors.ts";
import { SILENCE_MS } from "../limits.ts";

/** The parameters of a route. A list stands for a parameter that is repeated. */
export type Parameters = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** The observer itself has refused a request. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The statuses with which a server, or a proxy before it, says that it cannot answer now. */
const UNAVAILABLE = [502, 503, 504];

/** A client of one observer. */
export class Http {
  /** Where the observer is mounted. It has no secret, so errors can show it. */
  readonly url: URL;
  readonly #token: string | undefined;
  readonly #context: Pick<CommandContext, "clock" | "signal">;

  /** `address` may be copied from a browser, with a token or a fragment. */
  constructor(address: string, token: string | undefined, context: Pick<CommandContext, "clock" | "signal">) {
    const url = URL.parse(address);
    if (url?.protocol !== "http:" && url?.protocol !== "https:") {
      throw new UsageError("--service must be the URL of an observer, such as http://localhost:8000/observer/");
    }
    if (url.username !== "" || url.password !== "") {
      throw new UsageError("--service takes no user or password: put the observer's token into CINEMA_TOKEN");
    }
    this.#token = url.searchParams.get("token")?.replaceAll(" ", "+") || token?.trim() || undefined;
    if (!/^[!-~]*$/.test(this.#token ?? "")) {
      throw new UsageError("The token must consist of printable ASCII characters without spaces");
    }
    this.url = new URL(url.origin + url.pathname.replace(/(?:\/|\/index\.html)?$/, "/"));
    this.#context = context;
  }

  /** Reads a route. */
  async get<T>(route: string, parameters: Parameters = {}): Promise<T> {
    const pairs = Object.entries(parameters).flatMap(([name, value]) => {
      return [value ?? []].flat().map((item) => [name, `${item}`]);
    });
    const value = parsed(await textIn(this.stream(`${route}?${new URLSearchParams(pairs)}`)));
    if (value === undefined) throw this.notAnObserver("its response is not a JSON object");
    return value as T;
  }

  /**
   * Makes a change. It is sent only once, because it may have been made even if the request fails. The error then names
   * the `command` that shows whether it was.
   */
  async post<T>(route: string, body: object, command: string): Promise<T> {
    try {
      const answer = parsed(await textIn(this.stream(route, JSON.stringify(body))));
      if (answer === undefined) throw new UnavailableError(`The answer of ${this.url} is incomplete`);
      return answer as T;
    } catch (cause) {
      if (!(cause instanceof UnavailableError)) throw cause;
      const advice = `The change may or may not have been stored: check with "cinema ${command}" before you repeat it`;
      throw new Error(`${cause.message}. ${advice}`, { cause });
    }
  }

  /** The body of a successful response. The time that its reader takes does not count as silence. */
  async *stream(route: string, body?: string): AsyncGenerator<Uint8Array> {
    const silence = new AbortController();
    const within = async <T>(step: Promise<T>): Promise<T> => {
      const timer = this.#context.clock.schedule(SILENCE_MS, () => silence.abort());
      try {
        return await step;
      } catch (cause) {
        const why = silence.signal.aborted ? `it has been silent for ${SILENCE_MS / 1_000} s` : rootCauseOf(cause);
        throw new UnavailableError(`The request to ${this.url} failed: ${why}`, { cause });
      } finally {
        timer.cancel();
      }
    };
    const response = await within(fetch(new URL(route, this.url), {
      ...body !== undefined && { method: "POST", body },
      headers: {
        ...body !== undefined && { "content-type": "application/json", "cinema-request": randomUuid() },
        ...this.#token !== undefined && { authorization: `Bearer ${this.#token}` },
      },
      // The token is only for the address that the user has named.
      redirect: "manual",
      signal: AbortSignal.any([this.#context.signal, silence.signal]),
    }));
    if (!response.ok) throw this.#errorOf(response, await within(response.text()));
    const reader = response.body?.getReader();
    while (reader !== undefined) {
      const { value } = await within(reader.read());
      if (value === undefined) return;
      yield value;
    }
  }

  /** The error for a server that answers, but not as an observer would. */
  notAnObserver(what: string): Error {
    return new Error(`${this.url} is not an observer: ${what}. Use the URL under which its page opens`);
  }

  #errorOf({ status, headers }: Response, text: string): Error {
    const error = parsed(text)?.["error"];
    const isPlain = headers.get("content-type")?.startsWith("text/plain") ?? false;
    const said = `status ${status}${isPlain && text.trim() !== "" ? ` (${text.trim().split("\n", 1)[0]})` : ""}`;
    if (status === 401) {
      const why = this.#token === undefined ? "needs a token" : "has refused the token";
      return new Error(`${this.url} ${why}: set CINEMA_TOKEN to the token of its observer`);
    }
    // Some proxies have statuses of their own for an answer that they have not got, such as 524.
    if (UNAVAILABLE.includes(status) || (status >= 500 && typeof error !== "string")) {
      return new UnavailableError(typeof error === "string" ? error : `${this.url} is unavailable: ${said}`);
    }
    if (typeof error === "string") return new Refusal(status, error);
    if (status === 404) return this.notAnObserver(`it answers with ${said}`);
    const target = headers.get("location")?.split(/[?#]/)[0];
    const advice = target === undefined ? "" : `. It redirects to ${target}, and redirects are not followed`;
    return new Error(`${this.url} answers with ${said}${advice}`);
  }
}

async function textIn(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  return await new Blob(await Array.fromAsync(chunks) as Uint8Array<ArrayBuffer>[]).text();
}

function parsed(text: string): Record<string, unknown> | undefined {
  try {
    const value = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}

/** What has really gone wrong. The error of `fetch` itself says only that it has failed. */
function rootCauseOf(error: unknown): string {
  const inner = error instanceof AggregateError ? error.errors[0] : (error as Error | undefined)?.cause;
  return inner === undefined ? textOf(error) : rootCauseOf(inner);
}
