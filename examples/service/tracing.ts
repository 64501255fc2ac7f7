/**
 * Keeps the work of a request in its trace. With `OTEL_DENO`, Deno's `node:http` makes a span for each request, but
 * does not activate it, so each ask would begin a trace of its own.
 *
 * @module
 */

// deno-lint-ignore-file no-import-prefix -- Node.js never runs that import.

import type { ServerResponse } from "node:http";

const withoutTraces = (): undefined => undefined;

// @ts-ignore: Only Deno resolves this specifier.
const otel = "Deno" in globalThis ? await import("npm:@opentelemetry/api@~1.9.0").catch(withoutTraces) : undefined;

/** Runs `work` with the span and the baggage of the request that `outgoing` answers, if Deno traces that request. */
export function inSpanOf<T>(outgoing: ServerResponse, work: () => T): T {
  // No public API returns this span. A span of our own would be in another trace, unless the caller sent a trace id.
  const key = otel && Object.getOwnPropertySymbols(outgoing).find(({ description }) => description === "kOtelSpan");
  const span = key && Reflect.get(outgoing, key);
  if (!otel || !span) return work();
  const caller = otel.propagation.extract(otel.context.active(), outgoing.req.headers);
  return otel.context.with(otel.trace.setSpan(caller, span), work);
}
