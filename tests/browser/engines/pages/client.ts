/**
 * The page of `checks_client.ts`, which calls these trials and reads `seen`. The query names the transport and the
 * user. In a worker, this script posts the result of `calls`.
 * @module
 */

import { ask, type CallError, connect, fallbackTransport, httpTransport, streamStore } from "@cinema/cinema/client";
import type { Api } from "../room_server.ts";

const query = new URLSearchParams(location.search);
const transport = { http: httpTransport, fallback: fallbackTransport }[query.get("transport")!];
const client = connect<Api>("/api", query.get("user") ?? "ada", { transport });
const room = client.at("room", "lobby");

/** What the streams of the page have delivered so far. */
const seen = {
  lines: [] as string[],
  present: [] as string[],
  published: [] as string[],
  count: -1,
  stored: 0,
  isSubscribed: false,
};

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "answered", (error: CallError) => error.outcome ?? error.name);
}

async function follow(): Promise<void> {
  for await (const item of room.follow({ last: 500 })) {
    if (item.kind === "reset") seen.lines = [];
    else if (item.event.type === "said") seen.lines.push(item.event.text);
  }
}

async function watchPresence(): Promise<void> {
  for await (const { values } of room.presence()) {
    seen.present = values.map(({ name, isTyping }) => isTyping ? `${name} typing` : name).sort();
  }
}

async function watchCount(): Promise<void> {
  for await (const count of room.live({ type: "count" })) seen.count = count;
}

async function subscribe(): Promise<void> {
  for await (const item of room.subscribe<string>()) {
    if (item.kind === "value") seen.published.push(item.value);
    else seen.isSubscribed = true;
  }
}

const trials = {
  /** Reads a topic, to which the room publishes each line that is said. */
  async readTopic(): Promise<string[]> {
    const items: string[] = [];
    for await (const item of client.at("lines", "all").subscribe()) {
      items.push(item.kind === "value" ? item.value : item.kind);
      if (items.length === 3) break;
      await ask(room).say({ text: `line ${items.length}` });
    }
    return items;
  },

  async calls(): Promise<object> {
    // The text is longer than one request of the HTTP transport, and has characters that are easily damaged.
    const text = "é😀\u2028\ud800\0".repeat(3_000);
    const { date, map, bytes } = await ask(room).values();
    const abort = new AbortController();
    const held = outcomeOf(ask(client.at("room", "held")).hold({}, { signal: abort.signal }));
    abort.abort();
    const echoAs = (token?: string) =>
      ask(connect<Api>("/api", token, { transport }).at("room", "r")).echo({ text: "" });
    return {
      isEchoed: await ask(room).echo({ text }) === text,
      values: { time: date.getTime(), hasBigint: map.get(1)!.has(2n), bytes: [...bytes] },
      rejection: await outcomeOf(ask(room).refuse()),
      invalid: await outcomeOf(ask(room).echo({ text: 1 as never })),
      aborted: await held,
      wrongToken: await outcomeOf(echoAs("wrong")),
      cookie: await outcomeOf(echoAs()),
    };
  },

  /** Starts a loop over each kind of endless stream, and a store. A loop that fails prints its error. */
  join(): void {
    for (const loop of [follow, watchPresence, watchCount, subscribe]) loop().catch(console.error);
    const store = streamStore(() => room.follow({ last: 500 }), (count: number) => count + 1, 0);
    store.subscribe(({ value }) => seen.stored = value);
  },

  /** Returns the text of a workflow's output, and the type of its last item. */
  async readAnswer(question: string): Promise<object> {
    const answer = client.at("answer", "first");
    await answer.start(question);
    const items = await Array.fromAsync(answer.output());
    const text = items.flatMap((item) => item.type === "wrote" ? item.chunks : []).join("");
    return { text, last: items.at(-1)?.type };
  },

  /** Is present in a loop, and leaves that loop when another visitor types. */
  async stayUntilTyping(): Promise<void> {
    for await (const { values } of room.presence()) if (values.some(({ isTyping }) => isTyping)) break;
  },

  say: (text: string): Promise<string> => outcomeOf(ask(room).say({ text }, { timeout: 60_000 })),
  type: (): Promise<void> => room.setPresence(true),

  /** Makes a call that the server holds, and keeps its failure for the next page. */
  hold(): void {
    ask(room).hold({}, { timeout: 60_000 }).catch((error) => sessionStorage.setItem("failure", `${error}`));
  },
};

Object.assign(globalThis, { trials, seen });
if (typeof document === "undefined") postMessage(await trials.calls());
