// Subscribers that fail at the eleventh item, with each kind of source, publisher and pace.

import { Readable } from "node:stream";
import type { Context } from "../../mod.ts";
import { act, type Do } from "../support/scripted.ts";
import { inEachTree, newSystem, outcomeOf, piped, plant, type Row, Runner, type Tree, turns } from "./stage.ts";

type Reader = (line: string) => void;

/** A publisher. If it is keyed, it keeps subscribers by name, so a late cancellation removes the new subscriber. */
export class Hub {
  /** A stream that outlives the subscriber's restarts. */
  kept: ReadableStream<string> | undefined;
  readonly #readers = new Map<unknown, Reader>();
  readonly #isKeyed: boolean;

  constructor(isKeyed: boolean) {
    this.#isKeyed = isKeyed;
  }

  /** Subscribes, and returns the function that unsubscribes. */
  on(reader: Reader): () => void {
    const key = this.#isKeyed ? "name" : reader;
    this.#readers.set(key, reader);
    return () => void this.#readers.delete(key);
  }

  stream(cancel: (off: () => void) => void | Promise<void> = (off) => off()): ReadableStream<string> {
    let off: () => void;
    return new ReadableStream({
      start: (to) => void (off = this.on((line) => to.enqueue(line))),
      cancel: () => cancel(off),
    });
  }

  publish(line: string): void {
    for (const reader of this.#readers.values()) {
      try {
        reader(line);
      } catch {
        // The stream is cancelled, and its `cancel` has not unsubscribed yet.
      }
    }
  }
}

type Source = (hub: Hub, ctx: Context<Do>, item: Reader) => ReadableStream<string> | AsyncIterable<string> | undefined;

/** Sources that subscribe anew in each start. */
export const SUBSCRIPTIONS: Record<string, Source> = {
  "plain": (hub) => hub.stream(),
  "async cancel": (hub) => hub.stream((off) => Promise.resolve(off())),
  "cancel after an await": (hub) =>
    hub.stream(async (off) => {
      for (let n = 0; n < 3; n++) await undefined;
      off();
    }),
  "1 transform": (hub) => piped(hub.stream(), 1),
  "2 transforms": (hub) => piped(hub.stream(), 2),
  "3 transforms": (hub) => piped(hub.stream(), 3),
  "6 transforms": (hub) => piped(hub.stream(), 6),
  "generator": async function* (hub) {
    yield* hub.stream();
  },
  "Node stream": (hub) => {
    const off = hub.on((line) => stream.push(line));
    const stream = new Readable({ objectMode: true, read() {}, destroy: (error, done) => (off(), done(error)) });
    return stream;
  },
};

const preventCancel = true;

/** Sources that the subscriber has at hand, without asking the publisher. */
export const AT_HAND: Record<string, Source> = {
  "preventCancel, 1": (hub) => piped(hub.kept ??= hub.stream(), 1, { preventCancel }),
  "preventCancel, 3": (hub) => piped(hub.kept ??= hub.stream(), 3, { preventCancel }),
  "preventCancel, signal": (hub, { signal }) => piped(hub.kept ??= hub.stream(), 2, { preventCancel, signal }),
  "locked for good": (hub) => {
    (hub.kept ??= new ReadableStream()).getReader();
    return hub.stream();
  },
  "EventTarget": withEmitter(() => undefined),
  "EventTarget beside plain": withEmitter(() => new ReadableStream()),
  "EventTarget beside pipe": withEmitter(() => piped(new ReadableStream(), 2)),
  "EventTarget beside preventCancel": withEmitter((hub) =>
    piped(hub.kept ??= new ReadableStream(), 2, { preventCancel })
  ),
};

/** Gets the items as events, beside a stream that has none. */
function withEmitter(beside: Source): Source {
  return (hub, ctx, item) => {
    const stream = beside(hub, ctx, item);
    const target = new EventTarget();
    const listener = (event: Event) => ctx.address.doSend(act(() => item((event as CustomEvent).detail)));
    target.addEventListener("line", listener, { signal: ctx.signal });
    ctx.signal.addEventListener("abort", hub.on((detail) => target.dispatchEvent(new CustomEvent("line", { detail }))));
    return stream;
  };
}

async function* linesOf(count: number): AsyncIterable<string> {
  for (let at = 0; at < count; at++) yield at === 10 ? "{" : `${at}`;
}

async function play(source: string, publisher: string, pace: string, tree: Tree): Promise<string> {
  await using system = newSystem();
  const hub = new Hub(publisher.includes("keyed"));
  const news = publisher.includes("actor") ? system.spawn(() => new Runner()) : undefined;
  const got: unknown[] = [];
  const item = (line: string) => void got.push(JSON.parse(line));
  const subject = plant(system, tree, (ctx) => {
    const open = () => (SUBSCRIPTIONS[source] ?? AT_HAND[source]!)(hub, ctx, item);
    const attach = (stream: ReturnType<Source>) => void (stream && ctx.addStream(stream, { item }));
    if (news === undefined || source in AT_HAND) return attach(open());
    return news.send(act(open)).then((stream) => attach(stream as ReturnType<Source>));
  });
  await turns(4);
  for await (const line of linesOf(pace === "burst" ? 100 : 20)) {
    if (news === undefined) hub.publish(line);
    else await news.send(act(() => hub.publish(line)));
    if (pace === "paced") await turns(8);
  }
  await turns(20);
  const count = got.length;
  hub.publish("-1");
  await turns(8);
  return outcomeOf(subject, got.at(-1) === -1, `${count}`);
}

export const FEEDS: Map<string, Row> = new Map();
for (const source of Object.keys({ ...SUBSCRIPTIONS, ...AT_HAND })) {
  for (const publisher of source in AT_HAND ? ["actor", "loop"] : ["actor", "loop", "keyed actor", "keyed loop"]) {
    for (const pace of ["burst", "paced"]) {
      FEEDS.set(`${source} / ${publisher} / ${pace}`, inEachTree((tree) => play(source, publisher, pace, tree)));
    }
  }
}
