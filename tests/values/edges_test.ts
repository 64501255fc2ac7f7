// Needs its own isolate: it registers classes, and replaces console.warn.

// What the table does not show: strangers, readers of earlier releases, limits, and reports.

import { assert, assertEquals, assertInstanceOf, assertRejects, assertStringIncludes } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  ActorSystem,
  type Message,
  MessageRefusedError,
  registerClass,
  Rejection,
} from "../../mod.ts";
import {
  json,
  LocalNode,
  MemoryNetwork,
  MessageRouter,
  protocol,
  RemoteClient,
  RemoteFailure,
  RemoteServer,
  ReplyLostError,
} from "../../remote/mod.ts";
import { errorOf } from "../../remote/faults.ts";
import { DurableActor, type Entities, entity } from "../../src/durable/mod.ts";
import { collect, Site } from "../src/web/site.ts";
import { describe } from "./samples.ts";
import "../support/quiet.ts";

let constructed = 0;
class Token {}
class Denied extends Rejection<Token> {}
class BankError extends Error {
  status = 402;
}
registerClass("Token", Token, { encode: () => 0, decode: () => (constructed++, new Token()) });
registerClass("Denied", Denied);
registerClass("BankError", BankError);

interface Run extends Message<unknown> {
  type: "run";
  value?: unknown;
}

/** What the next handler does. */
let act: (value: unknown) => unknown;

const throwing = (error: unknown) => () => {
  throw error;
};

class Runner extends Actor<Run> {
  run({ value }: Run): unknown {
    return act(value);
  }
}

const Open = protocol<Run>({ run: { name: "Run", request: json(), reply: json() } });
const Checked = protocol<Run>({
  run: { name: "Run", request: json((it) => it as { value?: unknown }), reply: json((it) => it) },
});

async function remote(served = Open, asked = Open, frameBytesMax = 1 << 20) {
  const stack = new AsyncDisposableStack();
  const transport = new MemoryNetwork();
  const system = stack.use(new ActorSystem({ onUnobservedFailure: () => {} }));
  const handler = new LocalNode("there").handler(system.spawn(() => new Runner()), { name: "runner" });
  const router = new MessageRouter().route(served, handler);
  const server = stack.use(await RemoteServer.bind("there:0", { transport }, router));
  const client = stack.use(await RemoteClient.connect(server.address, { transport, frameBytesMax }));
  const send = (value?: unknown) => client.remoteAddr("runner", asked).send({ type: "run", value });
  return Object.assign(stack, { send });
}

const Runners = entity<Run>("runner");
const Diaries = entity<Run>("diary");

class Notes {
  last: unknown = null;
  noted({ value }: { value: unknown }): void {
    this.last = value;
  }
}
class Diary extends DurableActor<Run, Notes> {
  run({ value }: Run): void {
    this.persist({ type: "noted", value });
  }
}
interface Last extends Message<unknown> {
  type: "last";
  scope?: unknown;
}
class Boxed extends DurableActor<Run | Last, { value: unknown }> {
  run({ value }: Run): void {
    this.state.value = value;
  }
  last({ scope }: Last): unknown {
    return scope ?? this.state.value;
  }
}
const Boxes = entity<Run | Last>("box");

/** The gateway is on the node `a`, and the actors on `b`. */
async function twoNodes(): Promise<Site> {
  const site = new Site();
  await site.nodes.start("b", (entities: Entities) => {
    entities.hostInMemory(Runners, () => new Runner());
    entities.host(Diaries, () => new Diary(new Notes()));
    entities.host(Boxes, () => new Boxed({ value: null }));
  });
  const any = { "~standard": { validate: (value: unknown) => ({ value: value as Run & { ids?: number[] } }) } };
  const allow = () => true;
  await site.start("a", {
    kinds: ({ expose, accept }) => ({
      runner: expose(Runners, { allow, send: { run: accept(any) } }),
      diary: expose(Diaries, { allow, follow: { state: Notes, events: ["noted"] } }),
      box: expose(Boxes, { allow, live: { last: accept(any, ({ ids }) => ({ scope: ids && new Set(ids) })) } }),
    }),
  }, () => {});
  return site;
}

Deno.test("with json(check), decoding a message, reply or Rejection never constructs a class", async () => {
  constructed = 0;
  await using guarded = await remote(Checked, Open);
  act = () => "handled";
  await assertRejects(() => guarded.send(new Token()), MessageRefusedError);
  await using wary = await remote(Open, Checked);
  act = () => new Token();
  await assertRejects(() => wary.send(), ReplyLostError);
  act = throwing(Object.assign(new Denied("No", new Token()), { cause: new Token() }));
  const error = await assertRejects(() => wary.send(), Rejection<unknown>, "No");
  assertEquals([error.constructor, error.detail, error.cause, constructed], [Rejection, {}, undefined, 0]);
});

Deno.test("browser input that resembles a type tag is treated as plain data", async () => {
  constructed = 0;
  await using site = await twoNodes();
  const value = { "$class Token": 0 };
  act = (value) => [value, new Date(0)];
  assertEquals(await site.run(site.page("ada").at("runner", "1").send({ type: "run", value })), [value, new Date(0)]);
  const frame = { op: "send", n: 1, kind: "runner", key: "1", value: { type: "run", value } };
  const socket = await site.socket("ada");
  socket.send(`$${JSON.stringify(frame)}`);
  await site.clock.settle();
  const { status } = await site.http("POST", "runner/1", `$${JSON.stringify(frame.value)}`);
  assertEquals([socket.code, status, constructed], [4400, 400, 0]);
});

Deno.test("the fields of a handler's error reach another process only if its class is registered", async () => {
  for (const thrown of [new BankError("Away"), Object.assign(new Error("Away"), { password: "hunter2" })]) {
    await using runner = await remote();
    act = throwing(thrown);
    const { cause } = await assertRejects(() => runner.send(), ActorFailedError);
    assertInstanceOf(cause, RemoteFailure);
    assertEquals(describe(cause.cause), describe(thrown instanceof BankError ? thrown : undefined));
  }
});

Deno.test("the error of an entity on another node keeps its name and its fields, except circular ones", async () => {
  await using site = await twoNodes();
  const socket: Record<string, unknown> = {};
  socket["self"] = socket;
  act = throwing(Object.assign(new TypeError("Away"), { name: "FetchError", at: new Date(0), socket }));
  const asking = site.run(site.entities.at(Runners, "1").send({ type: "run" }));
  const { cause } = await assertRejects(() => asking, ActorFailedError);
  assertInstanceOf(cause, TypeError);
  assertEquals([cause.message, { ...cause }], ["Away", { name: "FetchError", at: new Date(0) }]);
});

Deno.test("a rejection that is too large for the asker's frames arrives without its detail or cause, and says so", async () => {
  await using runner = await remote(Open, Open, 8_192);
  act = throwing(new Rejection("No", new Set(["é".repeat(3_000)])));
  const error = await assertRejects(() => runner.send(), Rejection<unknown>, "No (its detail is too large to send)");
  assertEquals(error.detail, undefined);
  act = throwing(Object.assign(new Rejection("No", 1n), { cause: new Error("é".repeat(4_000)) }));
  const { detail, cause } = await assertRejects(() => runner.send(), Rejection<unknown>);
  assertEquals([detail, `${cause}`], [1n, "RangeError: The cause is too large to send"]);
});

Deno.test("an unregistered class in a Rejection's detail loses the reply, and one in its cause is explained", () => {
  const fault = { code: "rejected", message: "No", name: "Rejection", detail: "{}", sequence: 0 } as const;
  const about = { target: "there", messageType: "run" };
  const lost = errorOf({ ...fault, value: '${"detail":{"fee":{"$class Fee":1}}}' }, about, 1);
  assertInstanceOf(lost, ReplyLostError);
  assertStringIncludes(lost.message, "detail.fee is an object of the class Fee; call registerClass()");
  const rejection = errorOf({ ...fault, cause: '${"$class Fee":1}' }, about, 1);
  assertInstanceOf(rejection, Rejection);
  assertStringIncludes(`${rejection.cause}`, "call registerClass()");
});

Deno.test("a class that is sent as plain data is reported once", async () => {
  class Row {
    id = 1;
  }
  class Issue {}
  class Invalid extends Rejection<Issue> {}
  const { warn } = console;
  const warnings: string[] = [];
  console.warn = (text) => warnings.push(text);
  try {
    await using site = await twoNodes();
    await using runner = await remote();
    for (const _ of [1, 2]) {
      act = () => [new Row(), new Row()];
      assertEquals(await site.run(site.entities.at(Runners, "1").send({ type: "run" })), [{ id: 1 }, { id: 1 }]);
      act = throwing(new Invalid("No", new Issue()));
      await assertRejects(() => runner.send(), Rejection);
    }
  } finally {
    console.warn = warn;
  }
  assertEquals(warnings.map((text) => /class (\w+) is sent .* registerClass/.exec(text)?.[1]), [
    "Row",
    "Invalid",
    "Issue",
  ]);
});

Deno.test("over HTTP, a date from an in-memory entity of another node stays text, and a map fails", async () => {
  await using site = await twoNodes();
  const post = async () => await (await site.http("POST", "runner/1", '{"type":"run"}')).json();
  act = () => [new Date(0), undefined];
  assertEquals(await post(), { reply: ["1970-01-01T00:00:00.000Z", null] });
  act = throwing(new Rejection("No", { at: new Date(0) }));
  assertEquals((await post()).error.detail, { at: "1970-01-01T00:00:00.000Z" });
  act = () => ({ scores: new Map() });
  assertEquals((await post()).error.outcome, "failed");
  assertStringIncludes(
    `${site.reports.at(-1)!.error}`,
    "scores is an object of the class Map, which JSON cannot carry",
  );
});

Deno.test("follow() delivers every event up to the first that a page cannot get", async () => {
  await using site = await twoNodes();
  const values = [{ $Date: 1 }, new Date(0), { $Set: 2 }, new Set([3]), new Token(), 4];
  for (const value of values) await site.run(site.entities.at(Diaries, "1").send({ type: "run", value }));
  const page = site.page("ada");
  collect(page.at("diary", "1").follow());
  await site.clock.advance(1_000);
  const seen = page.wires[0]!.frames.flatMap(({ items = [], error }) =>
    error?.outcome ?? items.map((item) => (item as { event: Run }).event.value)
  );
  assertEquals(seen, [...values.slice(0, 4), "failed"]);
});

Deno.test("live() distinguishes queries and replies that differ only inside a Set", async () => {
  await using site = await twoNodes();
  const box = site.page("ada").at("box", "1");
  const [one, two, all] = [[1], [2], undefined].map((ids) => collect(box.live({ type: "last", ids })));
  for (const id of [7, 8]) {
    await site.run(site.entities.at(Boxes, "1").send({ type: "run", value: new Set([id]) }));
    await site.clock.advance(1_000);
  }
  assertEquals([one, two, all!.slice(-2)], [[new Set([1])], [new Set([2])], [new Set([7]), new Set([8])]]);
});

Deno.test("a type that the browser lacks fails only its own call or stream", async () => {
  await using site = await twoNodes();
  const page = site.page("ada");
  const replies = collect(page.at("box", "1").live({ type: "last" }));
  await site.clock.advance(1_000);
  page.wires[0]!.onmessage!({ data: '${"n":1,"reply":{"$Temporal.Era":""}}' } as never);
  act = () => 1n;
  assertEquals(await site.run(page.at("runner", "1").send({ type: "run" })), 1n);
  assert(replies.at(-1).outcome === "failed" && replies.at(-1).message.includes("has no Temporal.Era"));
  assertEquals(page.wires.length, 1);
});
