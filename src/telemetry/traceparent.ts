/**
 * W3C trace context, as one text that travels with a message.
 * @module
 */

import { isSpanContextValid, type SpanContext } from "@opentelemetry/api";

// Later versions may append fields. Version `ff` is invalid.
const PATTERN = /^(?!ff)([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.{0,512})?$/;

/** Formats a span context, or returns an empty string if it is missing or invalid. */
export function formatTraceparent(span: SpanContext | undefined): string {
  if (span === undefined || !isSpanContextValid(span)) return "";
  const flags = (span.traceFlags & 0xFF).toString(16).padStart(2, "0");
  return `00-${span.traceId}-${span.spanId}-${flags}`;
}

/** Parses an untrusted traceparent from a peer. Returns `undefined` if it is invalid. */
export function parseTraceparent(text: string): SpanContext | undefined {
  const [, version, traceId, spanId, flags, more] = PATTERN.exec(text) ?? [];
  if (version === undefined || (version === "00" && more !== undefined)) return undefined;
  const span = { traceId: traceId!, spanId: spanId!, traceFlags: Number.parseInt(flags!, 16) & 1, isRemote: true };
  return isSpanContextValid(span) ? span : undefined;
}
