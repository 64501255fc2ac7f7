// Streams as stores. `tests/runtimes/frameworks.ts` tries them in React and Svelte.

import { assert, assertEquals, assertInstanceOf, assertStringIncludes } from "@std/assert";
import { CallError, type StreamState, type StreamStore, streamStore } from "../../../../src/web/browser/mod.ts";
import { Rooms } from "../kinds.ts";
import { Site } from "../site.ts";

const say = (text: string) => ({ type: "say", text } as const);

/** Stores publish in a task of their own, which is not one of the virtual clock. */
async function settle(site?: Site): Promise<void> {
  await site?.clock.advance(300);
  for (const _ of [1, 2]) await new Promise((resolve) => setTimeout(resolve));
}

function watch<V>(store: StreamStore<V>): StreamState<V>[] & Disposable {
  const states: StreamState<V>[] = [];
  return Object.assign(states, { [Symbol.dispose]: store.subscribe((state) => states.push(state)) });
}

Deno.test("streamStore() exposes the value, connection status and error of each kind of stream", async () => {
  await using site = await Site.open();
  const page = site.page("ada");
  const room = page.at("room", "r");
  await site.run(page.at("answer", "k").start("Why"));
  const stores: StreamStore<unknown>[] = [
    streamStore(() => room.follow(), (count) => count + 1, 0),
    streamStore(() => room.live({ type: "count" })),
    streamStore(() => room.presence()),
    streamStore(() => page.at("answer", "k").output(), (count) => count + 1, 0),
  ];
  using stack = new DisposableStack();
  for (const store of stores) stack.use(watch(store));
  const all = <K extends keyof StreamState<unknown>>(name: K) => stores.map((store) => store.getSnapshot()[name]);
  await site.run(room.send(say("one")));
  await settle(site);
  const values = [1, 1, { values: ["ada"], total: 1 }, 2];
  assertEquals([all("value"), all("status")], [values, stores.map(() => "connected")]);

  const { api } = site;
  site.api = { ...api, fetch: () => Promise.resolve(new Response(null, { status: 502 })) };
  page.wires.at(-1)!.cut();
  await settle(site);
  assertEquals([all("value"), all("status")], [values, stores.map(() => "connecting")]);
  for (const error of all("error")) assertStringIncludes(error!.message, "The connection was lost");

  site.api = api;
  await site.clock.advance(5_000);
  await settle(site);
  assertEquals([all("value"), all("status")], [values, stores.map(() => "connected")]);
  assertEquals(all("error"), stores.map(() => undefined));

  page.close();
  await settle(site);
  assertEquals([all("value"), all("status")], [values, ["ended", "ended", "ended", "failed"]]);
  assertInstanceOf(all("error")[3], CallError);
});

Deno.test("streamStore() returns to its initial value on a reset, and batches items that arrive together", async () => {
  await using site = await Site.open();
  const room = site.entities.at(Rooms, "r");
  for (const text of ["a", "b", "c"]) await site.run(room.send({ ...say(text), user: "" }));
  using counts = watch(streamStore(() => site.page("ada").at("room", "r").follow(), (count) => count + 1, 0));
  await settle(site);
  assertEquals(counts.at(-1)!.value, 3);
  assert(!counts.some(({ value }) => value === 1 || value === 2));

  for (const reset of [{ kind: "reset", isTruncated: true }, { type: "reset" }]) {
    const open = () => Object.assign(ReadableStream.from([{}, {}, reset, {}]), { ready: Promise.resolve() });
    using states = watch(streamStore(open, (count) => count + 1, 0));
    await settle();
    assertEquals(states.at(-1), { value: 1, status: "ended", error: undefined, isTruncated: "kind" in reset });
  }
});

Deno.test("streamStore() keeps its stream open while it has subscribers, and across an immediate resubscribe", async () => {
  const log: string[] = [];
  const store = streamStore(() =>
    new ReadableStream({ start: (out) => (log.push("open"), out.enqueue(1)), cancel: () => void log.push("cancel") })
  );
  const first = store.getSnapshot();
  store.subscribe(() => {})();
  await settle();
  assertEquals(log, []);
  const states = watch(store);
  assertEquals([...states], [first]);
  await settle();
  const second = store.getSnapshot();
  states[Symbol.dispose]();
  {
    using _ = watch(store);
    await settle();
    assert(second.value === 1 && store.getSnapshot() === second && store.getServerSnapshot() === first);
  }
  await settle();
  assertEquals([log, store.getSnapshot()], [["open", "cancel"], first]);
});

Deno.test("streamStore() fails on a refused stream, a throwing reducer or a missing reducer", async () => {
  await using site = await Site.open();
  const page = site.page("ada");
  await site.run(page.at("room", "r").send(say("one")));
  const fails = async (store: StreamStore<unknown>, message: string) => {
    using states = watch(store);
    await settle(site);
    assertEquals(states.at(-1)!.status, "failed");
    assertStringIncludes(states.at(-1)!.error!.message, message);
  };
  await fails(streamStore(() => page.at("room", "@bob").presence()), "This key is not allowed");
  await fails(streamStore(() => page.at("room", "r").follow(), () => JSON.parse("{"), 0), "JSON");
  // @ts-expect-error It would drop events.
  await fails(streamStore(() => page.at("room", "r").follow()), "pass a reducer");
});

Deno.test("streamStore() fails if the reducer mutates its value, and leaves the initial value unchanged", async () => {
  // deno-lint-ignore no-explicit-any
  const cases: [() => unknown, (value: any, item: number) => unknown][] = [
    [() => [], (list, item) => (list.push(item), list)],
    [() => ({ list: [] }), (state, item) => (state.list.push(item), { ...state })],
    [() => new Map(), (map, item) => map.set(item, item)],
    [() => new Map([[0, new Set()]]), (map, item) => (map.get(0).add(item), new Map(map))],
  ];
  for (const [make, reduce] of cases) {
    const initial = make();
    using states = watch(streamStore(() => ReadableStream.from([1, 2]), reduce, initial));
    await settle();
    assertStringIncludes(states.at(-1)!.error!.message, "Cannot change the value of a store");
    assertEquals(structuredClone(initial), make());
  }

  const { readable, writable } = new TransformStream<number, number>();
  const writer = writable.getWriter();
  using states = watch(streamStore(() => readable, (list, n) => n > 1 ? (list.push(n), list) : [n], [] as number[]));
  for (const n of [1, 2]) await Promise.all([writer.write(n), settle()]);
  assertEquals([states.at(-1)!.value, states.at(-1)!.status], [[1], "failed"]);
});

Deno.test("retry() restarts a stream store whose token was refused, and leaves a working one alone", async () => {
  await using site = await Site.open();
  let token = "ada";
  const page = site.page(() => Promise.resolve(token));
  const room = page.at("room", "r");
  let opened = 0;
  const store = streamStore(() => (opened++, room.follow()), (count) => count + 1, 0);
  using _ = watch(store);
  await site.run(room.send(say("one")));
  await settle(site);
  store.retry();
  token = "wrong";
  page.wires.at(-1)!.cut();
  await site.clock.advance(2_000);
  await settle(site);
  assertEquals([store.getSnapshot().status, store.getSnapshot().value], ["failed", 1]);

  token = "ada";
  await site.run(room.send(say("two")));
  store.retry();
  store.retry();
  await settle(site);
  assertEquals(
    [store.getSnapshot(), opened],
    [{ value: 2, status: "connected", error: undefined, isTruncated: false }, 2],
  );
});
