/**
 * Spans: of asks, of tells to other processes, and of handlers below them.
 * @module
 */

import {
  type Attributes,
  type Context,
  context,
  createContextKey,
  type Exception,
  type Link,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
  type TracerProvider,
} from "@opentelemetry/api";
import { keepEnd, keepStart } from "../actor/spi.ts";
import type { Guard } from "./guard.ts";
import { Labels, nameText } from "./labels.ts";
import { formatTraceparent, parseTraceparent } from "./traceparent.ts";

/** Marks a message from another process. Only the span of its handler gets the kind SERVER or CONSUMER. */
const IS_REMOTE = createContextKey("cinema: the message came from another process");

/** Distinct step names in span names. Limited because code may generate them, as in `mail of day 5`. */
const STEP_NAMES_MAX = 1_000;

/** Distinct message types in span names: more than any program has, while still bounding cardinality. */
const MESSAGE_TYPES_MAX = 1_000;

/** The maximum length of an error message. It may embed a whole document, and a span stores it three times. */
const ERROR_CHARS_MAX = 1_000;

/** The maximum length of a stack trace: enough for the default ten frames. */
const STACK_CHARS_MAX = 4_000;

/** A started span, and the context for its children. */
export class OpenSpan {
  /** Spans started in this context are children of this span. */
  readonly context: Context;
  readonly #span: Span;
  readonly #guard: Guard;

  constructor(guard: Guard, span: Span, parent: Context) {
    this.#guard = guard;
    this.#span = span;
    this.context = trace.setSpan(parent, span);
  }

  /** The W3C trace context to send to other processes; empty if the span has no valid context. */
  get traceparent(): string {
    return this.#guard.get(() => formatTraceparent(this.#span.spanContext()), "");
  }

  /** Sets an attribute. */
  set(name: string, value: string): void {
    this.#guard.attempt(() => this.#span.setAttribute(name, value));
  }

  end(): void {
    this.#guard.attempt(() => this.#span.end());
  }

  /** Ends the span as failed, without an exception. */
  failAs(type: string): void {
    this.set("error.type", type);
    this.#guard.attempt(() => this.#span.setStatus({ code: SpanStatusCode.ERROR }));
    this.end();
  }

  /** Records an exception and ends the span. Sets the status to ERROR only if `isFault`. */
  fail(error: unknown, isFault: boolean): void {
    const span = this.#span;
    this.#guard.attempt(() => {
      // Formatting a stack trace is expensive.
      if (!span.isRecording()) return;
      const { exception, type, message } = shown(error);
      span.recordException(exception);
      span.setAttribute("error.type", type);
      if (isFault) span.setStatus({ code: SpanStatusCode.ERROR, message });
    });
    this.end();
  }
}

/** Starts spans. */
export class Spans {
  /** The provider that was registered at the latest span, and its tracer. */
  #latest: { readonly provider: TracerProvider; readonly tracer: Tracer } | undefined;
  readonly #guard: Guard;
  readonly #names: Labels<string> = new Labels(MESSAGE_TYPES_MAX, (type) => type);
  readonly #steps: Labels<string> = new Labels(STEP_NAMES_MAX, (name) => name);

  constructor(guard: Guard) {
    this.#guard = guard;
  }

  /**
   * The tracer of the provider that is registered now. An SDK that registers late may do so through its own copy of the
   * API, and a tracer that was taken from this package's copy would never learn of that.
   */
  get #tracer(): Tracer {
    const provider = trace.getTracerProvider();
    if (this.#latest?.provider !== provider) this.#latest = { provider, tracer: provider.getTracer("@cinema/cinema") };
    return this.#latest.tracer;
  }

  /** The context that is active. */
  active(): Context {
    return this.#guard.get(() => context.active(), ROOT_CONTEXT);
  }

  /** The W3C trace context of the active span. */
  activeTraceparent(): string {
    return this.#guard.get(() => formatTraceparent(trace.getSpanContext(context.active())), "");
  }

  /** The context of a message that came with a traceparent, or with none. */
  remoteContext(traceparent: string): Context {
    const marked = ROOT_CONTEXT.setValue(IS_REMOTE, true);
    const span = traceparent === "" ? undefined : parseTraceparent(traceparent);
    return span === undefined ? marked : trace.setSpanContext(marked, span);
  }

  /** Starts the span of a local or remote ask. */
  ask(messageType: string, isRemote: boolean, attributes: () => Attributes): OpenSpan | undefined {
    const kind = isRemote ? SpanKind.CLIENT : SpanKind.INTERNAL;
    return this.#start(`ask ${this.#names.of(nameText(messageType))}`, kind, unmarked(this.active()), attributes);
  }

  /** Starts the span of a remote tell. */
  tell(messageType: string, attributes: () => Attributes): OpenSpan | undefined {
    const name = `tell ${this.#names.of(nameText(messageType))}`;
    return this.#start(name, SpanKind.PRODUCER, unmarked(this.active()), attributes);
  }

  /** Starts the span of a handler, for a message sent in the context `sentIn`. */
  handle(messageType: string, sentIn: Context, isAsk: boolean, attributes: () => Attributes): OpenSpan | undefined {
    const isRemote = sentIn.getValue(IS_REMOTE) === true;
    const kind = !isRemote ? SpanKind.INTERNAL : isAsk ? SpanKind.SERVER : SpanKind.CONSUMER;
    return this.#start(`handle ${this.#names.of(nameText(messageType))}`, kind, unmarked(sentIn), attributes);
  }

  /** Starts the span in which a turn waits to be stored. */
  store(attributes: () => Attributes): OpenSpan | undefined {
    return this.#start("store", SpanKind.INTERNAL, unmarked(this.active()), attributes);
  }

  /**
   * Starts a workflow's trace, which may continue for weeks and in other processes. Returns two traceparents in one
   * string: that of the new trace, and that of its origin (`starter`, or else the active span). A child stays in
   * the trace of its `parent`, which is such a string too.
   */
  begin(
    workflow: string,
    starter: string | undefined,
    parent: string | undefined,
    attributes: () => Attributes,
  ): string | undefined {
    const from = parent === undefined ? starter ?? this.activeTraceparent() : "";
    const span = this.#start(`workflow ${workflow}`, SpanKind.INTERNAL, under(parent), attributes, linksOf(from));
    span?.end();
    return span === undefined ? undefined : `${span.traceparent} ${from}`;
  }

  /** Starts the span of one attempt at a workflow step. `begun` is the result of {@linkcode Spans.begin}. */
  step(name: string, isUndo: boolean, begun: string | undefined, attributes: () => Attributes): OpenSpan | undefined {
    const [, starter = ""] = begun?.split(" ") ?? [];
    const title = `${isUndo ? "undo" : "step"} ${this.#steps.of(nameText(name))}`;
    return this.#start(title, SpanKind.INTERNAL, under(begun), attributes, linksOf(starter));
  }

  /** The attributes are made only for a span that is recorded. */
  #start(
    name: string,
    kind: SpanKind,
    parent: Context,
    attributes: () => Attributes,
    links: Link[] = [],
  ): OpenSpan | undefined {
    return this.#guard.get(() => {
      const span = this.#tracer.startSpan(name, links.length === 0 ? { kind } : { kind, links }, parent);
      if (span.isRecording()) span.setAttributes(attributes());
      return new OpenSpan(this.#guard, span, parent);
    }, undefined);
  }
}

/** A span link to `traceparent`, if that is valid. */
function linksOf(traceparent: string): Link[] {
  const context = parseTraceparent(traceparent);
  return context === undefined ? [] : [{ context }];
}

/** Removes the remote marker, so that messages sent while handling a remote message count as local. */
function unmarked(sentIn: Context): Context {
  return sentIn.getValue(IS_REMOTE) === undefined ? sentIn : sentIn.deleteValue(IS_REMOTE);
}

/** A thrown value, prepared for a span. */
interface Shown {
  readonly exception: Exception;
  readonly type: string;
  readonly message: string;
}

/** Describes any thrown value, even one that throws when inspected. */
function shown(error: unknown): Shown {
  try {
    if (!(error instanceof Error)) return textual(String(error), typeof error);
    const { name, message, stack = "" } = error;
    const isText = [name, message, stack].every((part) => typeof part === "string");
    if (!isText || name.length > ERROR_CHARS_MAX) return textual(String(error), "Error");
    const shortened = keepStart(message, ERROR_CHARS_MAX);
    // Pass a copy, because an SDK would use the error's `code`, which can be anything of any length, as its type. Keep
    // the end of the stack, because the frames follow a message that may be long.
    const exception = { name, message: shortened, stack: keepEnd(stack, STACK_CHARS_MAX) };
    return { exception, type: name, message: shortened };
  } catch {
    return textual("(what was thrown cannot be shown)", typeof error);
  }
}

/** The type of what was thrown, as OpenTelemetry calls it. */
export function errorType(error: unknown): string {
  return shown(error).type;
}

function textual(text: string, type: string): Shown {
  const message = keepStart(text, ERROR_CHARS_MAX);
  return { exception: message, type, message };
}

/** The context for a span within the workflow for which {@linkcode Spans.begin} has returned `begun`. */
function under(begun: string | undefined): Context {
  const workflow = parseTraceparent(begun?.split(" ")[0] ?? "");
  return workflow === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, workflow);
}
