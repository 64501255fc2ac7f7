// @ts-check
/**
 * Requests to the routes for stored workflows and actors.
 * @module
 */

/** @import { RepairProgress } from "../../stored/documents.ts" */

/** Longer than the server waits for its store. */
const READ_MS = 40_000;

/**
 * Reads a route.
 * @param {string} route
 * @param {URLSearchParams} [query]
 */
export async function readRoute(route, query) {
  const url = query?.size ? `${route}.json?${query}` : `${route}.json`;
  return await (await checked(await fetch(url, { signal: AbortSignal.timeout(READ_MS) }))).json();
}

/** An answer that says for certain how a request has failed. After any other error, it may have taken effect. */
export class Refusal extends Error {}

/** A new id for a repair. Over plain HTTP, a browser has no `randomUUID`. */
export function newRequestId() {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/**
 * Asks for a repair, and yields its progress. The server recognizes a repeat by its id and its body.
 * @param {{ id: string, body: object }} request
 * @param {AbortSignal} signal Stops a repair of many workflows.
 * @returns {AsyncGenerator<RepairProgress>}
 */
export async function* sendRepair({ id, body: repair }, signal) {
  const headers = { "content-type": "application/json", "cinema-request": id };
  const init = { method: "POST", headers, body: JSON.stringify(repair) };
  const { body } = await checked(await fetch("repair.json", { ...init, signal }));
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = (rest + read.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line);
  }
}

/**
 * What went wrong with a request.
 * @param {unknown} error
 * @param {Element} [form] Has the inputs of the request.
 */
export function problemOf(error, form) {
  if (error instanceof TypeError) return `The server cannot be reached (${error.message}).`;
  const text = error instanceof Error ? error.message : `${error}`;
  // The routes name their parameters, whereas the operator knows the labels of the inputs.
  return text.replace(/: confirm with "count": \d+$/, ".").replace(/^"(\w+)"/, (quoted, name) => {
    const label = form?.querySelector(`label:has(> [name="${name}"]) > span`)?.textContent;
    return label ? `"${label.replace(/ \(.*/, "")}"` : quoted;
  });
}

/** @param {Response} response */
async function checked(response) {
  if (response.ok) return response;
  const { status, headers } = response;
  if (status === 401) throw new Refusal("You are signed out. Reload the page to sign in.");
  const type = headers.get("content-type") ?? "";
  const { error, isCertain } = type.startsWith("application/json") ? await response.json() : {};
  const said = type.startsWith("text/plain") ? await response.text() : error;
  // A proxy may answer with a whole page of its own.
  const message = typeof said === "string" && said !== "" ? said : `The server answered ${status}.`;
  // A proxy may give any status after it has passed the request on, except those with which it denies access.
  const isRefused = status < 500 ? typeof error === "string" || status === 403 : isCertain === true;
  throw isRefused ? new Refusal(message) : new Error(message);
}
