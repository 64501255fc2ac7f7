// The examples of a debounce and of MCP sessions, in virtual time.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorFailedError, ActorSystem, ask } from "../../mod.ts";
import { Entities, MemoryStore } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { exampleOf, type RecipeContext, recipeTest, type Untyped } from "./recipes.ts";

needs("read");

const SECOND = 1_000;
const MINUTE = 60_000;

/** A process that runs a recipe. It has the names that the recipe has returned, and its `entities`. */
type Process = Untyped;

/** Runs `code` in a process of its own. To restart it, dispose of it, and start another one on the same store. */
async function start(
  { clock, run }: RecipeContext,
  { store, code, names, scope }: { store: MemoryStore; code: string; names: string; scope?: object },
): Promise<Process> {
  const system = new ActorSystem({ clock });
  const entities = await Entities.open(system, { store });
  const defined = await run(code, `{ ${names} }`, { ...scope, entities });
  async function stop(): Promise<void> {
    await entities.close();
    await system.shutdown();
  }
  return { ...defined, entities, [Symbol.asyncDispose]: stop };
}

/** What the debounce sends to the search index. */
type Update = { key: string; text: string; version: number };

/** The search index of the debounce. It records each attempt as "SECONDS: KEY=TEXT", and fails while it is down. */
class SearchIndex {
  readonly attempts: string[] = [];
  isDown = false;
  /** How long an update takes to arrive. It arrives even if its sender has stopped waiting. */
  delayMs = 0;
  /** The update with the highest version that has arrived. */
  newest: Update | undefined;
  readonly #test: RecipeContext;
  store = new MemoryStore();

  constructor(test: RecipeContext) {
    this.#test = test;
  }

  async startEditor(): Promise<Process> {
    const example = (await exampleOf("debounce")).replace(/^function updateSearchIndex[^]*?^}/m, "");
    const code = `${example}
      const Docs = entity("doc");
      entities.host(Docs, () => new Doc({ text: "", version: 0, deadline: null }));
      const edit = (text, key = "a") => ask(entities.at(Docs, key)).edit({ text });`;
    const scope = {
      updateSearchIndex: (update: Update, signal: AbortSignal) => this.#update(update, signal),
      AbortSignal: { timeout: (ms: number) => this.#virtualTimeout(ms) },
    };
    return await start(this.#test, { store: this.store, code, names: "edit", scope });
  }

  async #update(update: Update, signal: AbortSignal): Promise<void> {
    const { clock } = this.#test;
    this.attempts.push(`${clock.now() / SECOND}: ${update.key}=${update.text}`);
    if (this.isDown) throw new Error("The index is down");
    await new Promise<void>((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      clock.schedule(this.delayMs, () => {
        if (update.version > (this.newest?.version ?? 0)) this.newest = update;
        resolve();
      });
    });
  }

  #virtualTimeout(ms: number): AbortSignal {
    const controller = new AbortController();
    this.#test.clock.schedule(ms, () => controller.abort());
    return controller.signal;
  }
}

/** Edits every 4 s for this many seconds. The text is the second of the edit. */
async function keepEditing({ clock }: RecipeContext, editor: Process, seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 4) {
    await editor.edit(`${clock.now() / SECOND}`);
    await clock.advance(4 * SECOND);
  }
}

recipeTest("the debounce acts once for each document, 5 s after its last edit", async (test) => {
  const index = new SearchIndex(test);
  await using editor = await index.startEditor();
  await editor.edit("other", "b");
  await keepEditing(test, editor, 12);
  await test.clock.advance(10 * MINUTE);
  assertEquals(index.attempts, ["5: b=other", "13: a=8"]);
});

recipeTest("the debounce acts once a minute while the edits never pause", async (test) => {
  const index = new SearchIndex(test);
  await using editor = await index.startEditor();
  await keepEditing(test, editor, 128);
  await test.clock.advance(10 * MINUTE);
  assertEquals(index.attempts, ["60: a=56", "120: a=116", "129: a=124"]);
});

recipeTest("the debounce keeps its deadline through a restart", async (test) => {
  const index = new SearchIndex(test);
  for (const seconds of [32, 32]) {
    await using editor = await index.startEditor();
    await keepEditing(test, editor, seconds);
  }
  assertEquals(index.attempts, ["60: a=56"]);
});

recipeTest("the debounce acts once after downtime in which it became due", async (test) => {
  const index = new SearchIndex(test);
  {
    await using editor = await index.startEditor();
    await editor.edit("draft");
  }
  await test.clock.advance(10 * MINUTE);
  await using _editor = await index.startEditor();
  await test.clock.advance(10 * MINUTE);
  assertEquals(index.attempts, ["600: a=draft"]);
});

recipeTest("edits do not hasten the debounce's retries in an outage, and the last text arrives", async (test) => {
  const index = new SearchIndex(test);
  index.isDown = true;
  await using editor = await index.startEditor();
  await keepEditing(test, editor, 600);
  assert(index.attempts.length < 75, `150 edits have caused ${index.attempts.length} attempts`);
  await test.clock.advance(10 * MINUTE);
  index.isDown = false;
  index.attempts.length = 0;
  await test.clock.advance(10 * MINUTE);
  assertEquals(index.attempts.map((attempt) => attempt.split(": ")[1]), ["a=596"]);
});

recipeTest("no edit of the debounce fails while the search index hangs", async (test) => {
  const index = new SearchIndex(test);
  index.delayMs = 60 * MINUTE;
  await using editor = await index.startEditor();
  const edits: Promise<PromiseSettledResult<unknown>[]>[] = [];
  for (let n = 0; n < 200; n++) {
    edits.push(Promise.allSettled([editor.edit(`${n}`)]));
    await test.clock.advance(n * 1_370 % 9_000); // the pauses vary, so edits meet every phase of an attempt
  }
  index.delayMs = 0;
  await test.clock.advance(10 * MINUTE);
  assertEquals((await Promise.all(edits)).flat().filter(({ status }) => status === "rejected"), []);
});

recipeTest("a late update of the debounce does not replace a newer text", async (test) => {
  const index = new SearchIndex(test);
  index.delayMs = 2 * MINUTE;
  await using editor = await index.startEditor();
  await editor.edit("old");
  await test.clock.advance(MINUTE);
  index.delayMs = 0;
  await test.clock.advance(10 * SECOND);
  await editor.edit("new");
  await test.clock.advance(10 * MINUTE);
  assertEquals(index.newest?.text, "new");
});

recipeTest("an edit after a restore reaches the debounce's search index", async (test) => {
  const index = new SearchIndex(test);
  {
    await using editor = await index.startEditor();
    await keepEditing(test, editor, 40);
    await test.clock.advance(MINUTE);
  }
  index.store = new MemoryStore(); // a backup from before those edits
  await using editor = await index.startEditor();
  await editor.edit("after the restore");
  await test.clock.advance(MINUTE);
  assertEquals(index.newest?.text, "after the restore");
});

async function startServer(test: RecipeContext, store = new MemoryStore()): Promise<Process> {
  const code = (await exampleOf("mcp_sessions")).replace(/^export const entities.*/m, "");
  return await start(test, { store, code, names: "handle, Sessions" });
}

function request(server: Process, method: string, id?: string, lastEventId?: string): Promise<Response> {
  const headers = new Headers();
  if (id !== undefined) headers.set("mcp-session-id", id);
  if (lastEventId !== undefined) headers.set("last-event-id", lastEventId);
  return server.handle(new Request("http://localhost/mcp", { method, headers }));
}

async function openSession(server: Process): Promise<string> {
  return (await request(server, "POST")).headers.get("mcp-session-id")!;
}

/** The statuses of a POST, a GET and a DELETE. */
async function statusesOf(server: Process, id?: string): Promise<number[]> {
  const statuses: number[] = [];
  for (const method of ["POST", "GET", "DELETE"]) {
    const response = await request(server, method, id);
    await response.body?.cancel();
    statuses.push(response.status);
  }
  return statuses;
}

function sessionOf({ entities, Sessions }: Process, id: string): Untyped {
  return ask(entities.at(Sessions, id));
}

function storedSessions({ entities, Sessions }: Process): Promise<unknown[]> {
  return Array.fromAsync(entities.keys(Sessions));
}

/** Parses the server-sent events of a response, until its stream ends. */
async function eventsOf(response: Response): Promise<{ id: string; message: unknown }[]> {
  assertEquals([response.status, response.headers.get("content-type")], [200, "text/event-stream"]);
  const events = (await response.text()).matchAll(/id: (.+)\ndata: (.+)\n\n/gy);
  return Array.from(events, ([, id, data]) => ({ id: id!, message: JSON.parse(data!) }));
}

/** Reads a session's first event, and then disconnects. Returns the event's id. */
async function firstEventId(server: Process, id: string): Promise<string> {
  const reader = (await request(server, "GET", id)).body!.getReader();
  const { value } = await reader.read();
  await reader.cancel();
  return /^id: (.+)/.exec(new TextDecoder().decode(value))![1]!;
}

recipeTest("an unknown session id starts no actor", async (test) => {
  await using server = await startServer(test);
  await openSession(server);
  const before = server.entities.system.actors.length;
  assertEquals(await statusesOf(server, crypto.randomUUID()), [404, 404, 404]);
  assertEquals(server.entities.system.actors.length, before);
});

recipeTest("an unknown session id gets a 404, and stores nothing", async (test) => {
  const store = new MemoryStore();
  await using server = await startServer(test, store);
  const real = await openSession(server);
  store.failCommits(1); // a request that stored anything would use this failure up
  for (const id of [crypto.randomUUID(), "", "../x", "a".repeat(2_000)]) {
    assertEquals(await statusesOf(server, id), [404, 404, 404]);
  }
  await sessionOf(server, crypto.randomUUID()).notify({ message: {} });
  await test.clock.advance(MINUTE);
  assertEquals(await storedSessions(server), [real]);
  const [write] = await Promise.allSettled([request(server, "POST", real), test.clock.advance(MINUTE)]);
  assertEquals(write.status, "rejected");
});

recipeTest("a request without a session id, or with a malformed Last-Event-ID, gets a 400", async (test) => {
  await using server = await startServer(test);
  assertEquals(await statusesOf(server), [200, 400, 400]);
  assertEquals((await request(server, "GET", await openSession(server), "nonsense")).status, 400);
});

recipeTest("a request with another method gets a 405, and does not keep its session alive", async (test) => {
  await using server = await startServer(test);
  const id = await openSession(server);
  await test.clock.advance(29 * MINUTE);
  assertEquals((await request(server, "PUT", id)).status, 405);
  await test.clock.advance(2 * MINUTE);
  assertEquals(await storedSessions(server), []);
});

recipeTest("a message that is not JSON fails its sender, and not the session's stream", async (test) => {
  await using server = await startServer(test);
  const id = await openSession(server);
  const events = eventsOf(await request(server, "GET", id));
  await assertRejects(() => sessionOf(server, id).notify({ message: { n: 1n } }), ActorFailedError);
  await sessionOf(server, id).notify({ message: { n: 2 } });
  await test.clock.advance(31 * MINUTE);
  assertEquals((await events).map(({ message }) => message), [{ n: 2 }]);
});

recipeTest("a session expires 30 minutes after its last request, which ends its stream", async (test) => {
  await using server = await startServer(test);
  const id = await openSession(server);
  await test.clock.advance(29 * MINUTE);
  assertEquals((await request(server, "POST", id)).status, 202);
  await test.clock.advance(29 * MINUTE);
  const events = eventsOf(await request(server, "GET", id));
  await test.clock.advance(29 * MINUTE);
  await sessionOf(server, id).notify({ message: { text: "two\nlines" } });
  await test.clock.advance(MINUTE);
  assertEquals((await events).map(({ message }) => message), [{ text: "two\nlines" }]);
  assertEquals(await statusesOf(server, id), [404, 404, 404]);
  await sessionOf(server, id).notify({ message: {} });
  assertEquals(await storedSessions(server), []);
});

recipeTest("a session that expires during downtime gets a 404 at the first request", async (test) => {
  const store = new MemoryStore();
  let id: string;
  {
    await using server = await startServer(test, store);
    id = await openSession(server);
  }
  await test.clock.advance(31 * MINUTE);
  await using server = await startServer(test, store);
  assertEquals(await statusesOf(server, id), [404, 404, 404]);
  assertEquals(await storedSessions(server), []);
});

recipeTest("a session's stream resumes after Last-Event-ID through a restart, until a DELETE", async (test) => {
  const store = new MemoryStore();
  let id: string;
  let lastEventId: string;
  {
    await using server = await startServer(test, store);
    id = await openSession(server);
    await sessionOf(server, id).notify({ message: { n: 1 } });
    lastEventId = await firstEventId(server, id);
    await sessionOf(server, id).notify({ message: { n: 2 } });
  }
  await using server = await startServer(test, store);
  const resumed = eventsOf(await request(server, "GET", id, lastEventId));
  const whole = eventsOf(await request(server, "GET", id));
  await sessionOf(server, id).notify({ message: { n: 3 } });
  await test.clock.advance(SECOND);
  assertEquals((await request(server, "DELETE", id)).status, 202);
  assertEquals((await whole).map(({ message }) => message), [{ n: 1 }, { n: 2 }, { n: 3 }]);
  assertEquals(await resumed, (await whole).slice(1));
  assertEquals((await request(server, "GET", id, lastEventId)).status, 404);
});

recipeTest("a stream ends if its session is deleted while the stream opens", async (test) => {
  await using server = await startServer(test);
  const statuses = new Set<number>();
  for (let ticks = 0; ticks < 200; ticks += 5) {
    const id = await openSession(server);
    const opening = request(server, "GET", id);
    for (let n = 0; n < ticks; n++) await Promise.resolve();
    await sessionOf(server, id).close();
    const response = await opening;
    assertEquals(await response.text(), "");
    statuses.add(response.status);
  }
  assertEquals(statuses, new Set([200, 404]));
});

recipeTest("a Last-Event-ID that the store does not know closes the session", async (test) => {
  await using server = await startServer(test);
  const other = await openSession(server);
  await sessionOf(server, other).notify({ message: {} });
  const unknown = await firstEventId(server, other);
  await test.clock.advance(SECOND);
  const id = await openSession(server);
  await sessionOf(server, id).notify({ message: {} });
  assertEquals(await eventsOf(await request(server, "GET", id, unknown)), []);
  assertEquals(await statusesOf(server, id), [404, 404, 404]);
  assertEquals(await storedSessions(server), [other]);
});
