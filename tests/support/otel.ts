import { AsyncLocalStorage } from "node:async_hooks";
import {
  type Attributes,
  type Context,
  context,
  type ContextManager,
  diag,
  type DiagLogger,
  DiagLogLevel,
  type Exception,
  type Link,
  type Meter,
  type MetricOptions,
  metrics,
  type ObservableCallback,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  type SpanOptions,
  type SpanStatus,
  SpanStatusCode,
  trace,
  type Tracer,
} from "@opentelemetry/api";

/** An OpenTelemetry context manager that propagates the context across `await`. */
class LocalContext implements ContextManager {
  readonly #storage = new AsyncLocalStorage<Context>();
  readonly #sabotage: (what: string) => void;

  constructor(sabotage: (what: string) => void) {
    this.#sabotage = sabotage;
  }

  active(): Context {
    return this.#storage.getStore() ?? ROOT_CONTEXT;
  }

  with<A extends unknown[], F extends (...args: A) => ReturnType<F>>(
    active: Context,
    call: F,
    self?: ThisParameterType<F>,
    ...args: A
  ): ReturnType<F> {
    this.#sabotage("context");
    return this.#storage.run(active, () => call.apply(self, args));
  }

  bind<T>(_active: Context, target: T): T {
    return target;
  }

  enable(): this {
    return this;
  }

  disable(): this {
    this.#storage.disable();
    return this;
  }
}

/** A span that records its attributes, status and exceptions. */
export class RecordedSpan implements Span {
  readonly name: string;
  readonly kind: number;
  readonly parentId: string | undefined;
  /** The ids of the linked traces. */
  readonly links: readonly string[];
  readonly attributes: Attributes = {};
  readonly exceptions: string[] = [];
  readonly stacks: string[] = [];
  /** The exception types as an SDK derives them: the error's code, or else its name. */
  readonly types: string[] = [];
  status: SpanStatus = { code: SpanStatusCode.UNSET };
  ends = 0;
  readonly #context: SpanContext;

  constructor(name: string, kind: number, own: SpanContext, parentId: string | undefined, links: readonly Link[]) {
    this.name = name;
    this.kind = kind;
    this.parentId = parentId;
    this.links = links.map(({ context: { traceId } }) => traceId);
    this.#context = own;
  }

  get id(): string {
    return this.#context.spanId;
  }

  get traceId(): string {
    return this.#context.traceId;
  }

  spanContext(): SpanContext {
    return this.#context;
  }

  setAttribute(key: string, value: string | number): this {
    this.attributes[key] = value;
    return this;
  }

  setAttributes(attributes: Attributes): this {
    Object.assign(this.attributes, attributes);
    return this;
  }

  addEvent(): this {
    return this;
  }

  addLink(): this {
    return this;
  }

  addLinks(): this {
    return this;
  }

  setStatus(status: SpanStatus): this {
    this.status = status;
    return this;
  }

  updateName(): this {
    return this;
  }

  end(): void {
    this.ends++;
  }

  isRecording(): boolean {
    return this.ends === 0;
  }

  recordException(exception: Exception): void {
    this.exceptions.push(typeof exception === "string" ? exception : String(exception.message));
    if (typeof exception === "string") return;
    this.stacks.push(exception.stack ?? "");
    this.types.push(String(exception.code ?? exception.name));
  }
}

/** One instrument of metrics: sums by attributes, or all values of a histogram. */
class Series {
  readonly values: Map<string, number[]> = new Map();
  readonly options: MetricOptions;
  lastAttributes: Attributes = {};
  readonly callbacks: Set<ObservableCallback> = new Set();

  constructor(options: MetricOptions = {}) {
    this.options = options;
  }

  add(value: number, attributes: Attributes = {}): void {
    this.lastAttributes = attributes;
    const key = keyOf(attributes);
    this.values.set(key, [(this.values.get(key)?.[0] ?? 0) + value]);
  }

  record(value: number, attributes: Attributes = {}): void {
    const key = keyOf(attributes);
    this.values.set(key, [...this.values.get(key) ?? [], value]);
  }

  addCallback(callback: ObservableCallback): void {
    this.callbacks.add(callback);
  }

  removeCallback(callback: ObservableCallback): void {
    this.callbacks.delete(callback);
  }

  observe(): unknown[] {
    if (this.callbacks.size === 0) return [];
    this.values.clear();
    const result = { observe: (value: number, attributes?: Attributes) => this.record(value, attributes) };
    return [...this.callbacks].map((callback) => callback(result));
  }
}

function keyOf(attributes: Attributes): string {
  return Object.values(attributes).join(" ");
}

/** An in-memory OpenTelemetry SDK, which is registered globally until it is disposed of. */
export class MemoryTelemetry implements Disposable {
  /** The spans, in the order in which they began. */
  readonly spans: RecordedSpan[] = [];
  /** The errors that were reported to OpenTelemetry's diagnostic logger. */
  readonly errors: string[] = [];
  /** The type of each metric. */
  readonly types: Map<string, string> = new Map();
  readonly #series: Map<string, Series> = new Map();

  /** Registers the SDK. `sabotage` runs before each span, metric or context call, and may throw to inject a fault. */
  constructor(sabotage: (what: string) => void = () => {}) {
    const tracer = {
      startSpan: (name: string, options: SpanOptions = {}, parent: Context = context.active()) => {
        sabotage("span");
        return this.#start(name, options, parent);
      },
    } as unknown as Tracer;
    trace.setGlobalTracerProvider({ getTracer: () => tracer });
    const make = (type: string) => (name: string, options?: MetricOptions) => {
      this.types.set(name, type);
      const series = new Series(options);
      this.#series.set(name, series);
      const spoiled = { add: series.add.bind(series), record: series.record.bind(series) };
      series.add = (...args) => (sabotage("metric"), spoiled.add(...args));
      series.record = (...args) => (sabotage("metric"), spoiled.record(...args));
      return series;
    };
    const meter = {
      createCounter: make("counter"),
      createObservableCounter: make("counter"),
      createUpDownCounter: make("up-down counter"),
      createObservableUpDownCounter: make("up-down counter"),
      createHistogram: make("histogram"),
      createObservableGauge: make("gauge"),
    } as unknown as Meter;
    metrics.setGlobalMeterProvider({ getMeter: () => meter });
    context.setGlobalContextManager(new LocalContext(sabotage));
    const logger = { error: (message: string, error: Error) => void this.errors.push(`${message}: ${error.message}`) };
    diag.setLogger(logger as unknown as DiagLogger, { logLevel: DiagLogLevel.ERROR, suppressOverrideMessage: true });
  }

  /** Runs `act` in a new root span, and returns the trace id. */
  within(name: string, act: () => void): string {
    const span = this.#start(name, {}, ROOT_CONTEXT);
    context.with(trace.setSpan(ROOT_CONTEXT, span), act);
    span.end();
    return span.traceId;
  }

  /** The span of a name; there must be exactly one. */
  span(name: string): RecordedSpan {
    const [span, another] = this.spans.filter((each) => each.name === name);
    if (span === undefined || another !== undefined) throw new Error(`There is not one span "${name}"`);
    return span;
  }

  /** The traces as lines of names, each below its parent, in the order in which they began. */
  get tree(): string[] {
    const lines: string[] = [];
    const known = new Set(this.spans.map(({ id }) => id));
    const show = (span: RecordedSpan, depth: number): void => {
      lines.push("  ".repeat(depth) + span.name);
      for (const child of this.spans) if (child.parentId === span.id) show(child, depth + 1);
    };
    for (const span of this.spans) if (span.parentId === undefined || !known.has(span.parentId)) show(span, 0);
    return lines;
  }

  /** The spans that were never ended, or more than once. */
  get unbalanced(): string[] {
    return this.spans.filter(({ ends }) => ends !== 1).map(({ name }) => name);
  }

  /** The values of a metric, keyed by their attribute values joined with spaces. */
  metric(name: string): Record<string, number[]> {
    const series = this.#series.get(name);
    if (series === undefined) throw new Error(`There is no metric "${name}"`);
    series.observe();
    return Object.fromEntries(series.values);
  }

  /** Like `metric`, for one whose callbacks are asynchronous. */
  async awaitedMetric(name: string): Promise<Record<string, number[]>> {
    const series = this.#series.get(name)!;
    await Promise.all(series.observe());
    return Object.fromEntries(series.values);
  }

  /** The attributes with which a counter was last added to. */
  lastAttributes(name: string): Attributes | undefined {
    return this.#series.get(name)?.lastAttributes;
  }

  /** The metrics with their units. */
  get units(): Record<string, string | undefined> {
    return Object.fromEntries([...this.#series].map(([name, { options }]) => [name, options.unit]));
  }

  /** The number of callbacks that are registered on observable metrics. */
  get callbacks(): number {
    return [...this.#series.values()].reduce((sum, { callbacks }) => sum + callbacks.size, 0);
  }

  [Symbol.dispose](): void {
    trace.disable();
    metrics.disable();
    context.disable();
    diag.disable();
  }

  #start(name: string, { kind = 0, links = [] }: SpanOptions, parent: Context): RecordedSpan {
    const above = trace.getSpanContext(parent);
    const spanId = hex(this.spans.length + 1, 16);
    const traceId = above?.traceId ?? hex(this.spans.length + 1, 32);
    const span = new RecordedSpan(name, kind, { traceId, spanId, traceFlags: 1 }, above?.spanId, links);
    this.spans.push(span);
    return span;
  }
}

function hex(n: number, digits: number): string {
  return n.toString(16).padStart(digits, "0");
}
