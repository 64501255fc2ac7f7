import { assertEquals } from "@std/assert";
import { needs } from "../../../support/permissions.ts";

needs("run", "read");

/** Runs a program in a process of its own, with `before` ahead of the import of Cinema, and returns what it prints. */
async function run(before: string, program: string): Promise<unknown> {
  const code = `${before}
    const { Actor, ActorSystem } = await import("${import.meta.resolve("../../../../mod.ts")}");
    ${program}`;
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args: ["eval", "--quiet", code] }).output();
  assertEquals(new TextDecoder().decode(stderr), "");
  return JSON.parse(new TextDecoder().decode(stdout));
}

/** Notes the high-water mark of the stream that has yielded each message. It knows nothing of Cinema's modules. */
const WATCH = `
  const markOf = new Map();
  const controllers = [];
  globalThis.ReadableStream = class extends ReadableStream {
    constructor(source, strategy) {
      super({ ...source, start: (controller) => (controllers.push(controller), source.start(controller)) }, strategy);
      this.mark = strategy.highWaterMark;
    }
    getReader() {
      const reader = super.getReader();
      const read = reader.read.bind(reader);
      reader.read = () => {
        const result = read();
        result.then(({ value }) => markOf.set(value.message ?? value, this.mark));
        return result;
      };
      return reader;
    }
  };`;

Deno.test("every message passes through a ReadableStream whose highWaterMark is the mailbox capacity", async () => {
  const program = `
    const seen = {};
    class Worker extends Actor {
      job(message) {
        const key = message.how + " " + markOf.get(message);
        seen[key] = (seen[key] ?? 0) + 1;
      }
      async relay({ to }) {
        await to.send(job("relayed"));
      }
    }
    const job = (how) => ({ type: "job", how });
    const system = new ActorSystem();
    const [small, usual] = [{ capacity: 7 }, {}].map((options) => system.spawn(() => new Worker(), options));
    for (let n = 0; n < 3000; n++) await small.send(job("ask"));
    for (let n = 0; n < 3000; n++) await usual.doSend(job("tell"));
    await Promise.all(Array.from({ length: 1000 }, () => small.doSend(job("burst"))));
    for (let n = 0; n < 100; n++) await usual.send({ type: "relay", to: small });
    for (let n = 0; n < 20; n++) await new Promise((done) => setTimeout(done)).then(() => usual.trySend(job("idle")));
    await system.shutdown({ drain: true });
    console.log(JSON.stringify(seen));`;
  const expected = { "ask 7": 3000, "tell 256": 3000, "burst 7": 1000, "relayed 7": 100, "idle 256": 20 };
  assertEquals(await run(WATCH, program), expected);
});

Deno.test("the backlog of a busy actor waits in its mailbox's ReadableStream, except for the next message", async () => {
  const program = `
    const [begun, gate] = [Promise.withResolvers(), Promise.withResolvers()];
    class Worker extends Actor {
      job() {
        begun.resolve();
        return gate.promise;
      }
    }
    const addr = new ActorSystem().spawn(() => new Worker(), { capacity: 7 });
    addr.trySend({ type: "job" });
    await begun.promise;
    let accepted = 0;
    while (addr.trySend({ type: "job" }) === "sent") accepted++;
    console.log(JSON.stringify([accepted, controllers.at(-1).desiredSize]));
    gate.resolve();`;
  assertEquals(await run(WATCH, program), [7, 1]);
});

const THREE_TELLS = `
  let handled = 0;
  class Counter extends Actor {
    count() {
      handled++;
    }
  }
  const system = new ActorSystem();
  const addr = system.spawn(() => new Counter());
  await Promise.all([1, 2, 3].map(() => addr.doSend({ type: "count" })));
  await system.shutdown();
  console.log(JSON.stringify(handled));`;

Deno.test("a short program handles its tells without a drain, even if ReadableStream is slow to load", async () => {
  const slowStart = `
    let now = 0;
    performance.now = () => now;
    globalThis.ReadableStream = class extends ReadableStream {
      loadedAt = now = 1000;
    };`;
  assertEquals(await run(slowStart, THREE_TELLS), 3);
});

Deno.test("mailboxes work where the global ReadableStream is hidden, as in Jest's jsdom", async () => {
  assertEquals(await run("performance.now = () => 0; delete globalThis.ReadableStream;", THREE_TELLS), 3);
});
