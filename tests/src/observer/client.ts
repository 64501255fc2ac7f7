// A test client for the observer's routes that inspect and repair stored data.

import { createHash } from "node:crypto";
import type { Observer } from "../../../src/observer/mod.ts";
import { HERE } from "../../support/observer.ts";

// Hash synchronously. Web Crypto uses another thread, and on a busy machine virtual time would run out meanwhile.
// Other test files share this isolate, so the results must stay the same.
const digest = crypto.subtle.digest.bind(crypto.subtle);
crypto.subtle.digest = (algorithm, data) => {
  if (algorithm !== "SHA-256") return digest(algorithm, data);
  const bytes = ArrayBuffer.isView(data) ? data as Uint8Array : new Uint8Array(data);
  return Promise.resolve(new Uint8Array(createHash("sha256").update(bytes).digest()).buffer);
};

export const TOKEN = "0123456789abcdef";

type Headers = Record<string, string | undefined>;

/** A response. `body` is its last line of JSON. */
export interface Answer {
  status: number;
  headers: globalThis.Headers;
  text: string;
  // deno-lint-ignore no-explicit-any -- Tests read any field of the JSON.
  lines: any[];
  body: Answer["lines"][number];
}

/** See {@linkcode client}. */
export interface Client {
  ask(path: string, init?: { method?: string; body?: string; headers?: Headers }): Promise<Answer>;
  read(path: string): Promise<Answer["body"]>;
  post(body: unknown, headers?: Headers): Promise<Answer>;
}

/** Makes requests with the token. `run` lets virtual time pass until a promise settles. */
export function client(page: Observer, run: <T>(promise: Promise<T>) => Promise<T>): Client {
  async function send(path: string, init: { method?: string; body?: string; headers?: Headers }) {
    const given = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json", ...init.headers };
    const headers = Object.entries(given).filter(([, value]) => value !== undefined);
    const response = await page(new Request(`http://localhost/ops/${path}`, { ...init, headers }), HERE);
    const text = await response.text();
    const isJson = response.headers.get("content-type")!.includes("json");
    const lines = isJson ? text.trim().split("\n").map((line) => JSON.parse(line)) : [];
    return { status: response.status, headers: response.headers, text, lines, body: lines.at(-1) };
  }
  const ask = (path: string, init: Parameters<typeof send>[1] = {}) => run(send(path, init));
  return {
    ask,
    read: async (path: string) => (await ask(path)).body,
    post: (body: unknown, headers = {}) => ask("repair.json", { method: "POST", body: JSON.stringify(body), headers }),
  };
}
