/**
 * Keeps the requests of HTTP clients, which have their credentials, out of what is stored or sent. The errors and
 * responses of axios, got and ky all refer to theirs.
 * @module
 */

import { canWrite } from "./encode.ts";
import { isError } from "./errors.ts";
import { asFields, asJson } from "./fallbacks.ts";

type Fields = Record<string, unknown>;

/** The names under which clients keep a request. */
const REQUEST_FIELDS: readonly string[] = ["request", "config", "options"];

/**
 * What is written of a field: nothing of a client's request, and a response without its headers and its request. Plain
 * data is the program's own, and is returned as it is.
 */
export function withoutRequest(name: string, value: unknown): unknown {
  if (name !== "response" && !REQUEST_FIELDS.includes(name)) return value;
  if (!hasHeaders(value) || isError(value) || isPlainData(value)) return value;
  if (name !== "response") return undefined;
  return Object.fromEntries(Object.entries(fieldsOfResponse(value)).filter(([name, field]) => isKept(name, field)));
}

/** What `toJSON()` shows of an error, without its stack and its request. */
export function shownOf(error: Error): unknown {
  const shown = asJson(error);
  if (typeof shown !== "object" || shown === null || Array.isArray(shown)) return shown;
  // `toJSON()` may have made plain data of the request.
  const isRequest = (name: string): boolean =>
    REQUEST_FIELDS.includes(name) && name in error && withoutRequest(name, Reflect.get(error, name)) === undefined;
  return Object.fromEntries(Object.entries(shown).filter(([name]) => name !== "stack" && !isRequest(name)));
}

/** Like `JSON.stringify`, without the requests of clients and the stacks of errors. */
export function jsonWithoutRequests(value: unknown): string | undefined {
  return JSON.stringify(value, function (this: Fields, name: string, json: unknown): unknown {
    const part = this[name];
    if (isError(part)) return shownOf(part);
    const kept = withoutRequest(name, part);
    return kept === part ? json : kept;
  });
}

function fieldsOfResponse(response: Fields): Fields {
  const { status, statusText, statusCode, statusMessage, body } = response;
  // The other fields of a response of `node:http` belong to its stream and its socket.
  if ("rawHeaders" in response && "pipe" in response) return { statusCode, statusMessage, body };
  // A `Response` has only getters.
  return { status, statusText, ...asJson(response) as Fields };
}

/** Whether a field of a response is written. Its body may be a stream, which refers to the socket. */
function isKept(name: string, field: unknown): boolean {
  const isRequest = (name === "req" || REQUEST_FIELDS.includes(name)) && (hasHeaders(field) || !isPlainData(field));
  return name !== "headers" && !isRequest && canWrite(field, asJson);
}

/** A request of `node:http` has its headers behind methods. */
function hasHeaders(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && ("headers" in value || "setHeader" in value);
}

function isPlainData(value: unknown): boolean {
  return canWrite(value, asFields);
}
