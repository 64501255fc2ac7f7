import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  type ActorRef,
  ActorSystem,
  LateReply,
  type Message,
  Rejection,
  SupervisorStrategy,
} from "../../mod.ts";
import {
  json,
  LocalNode,
  MemoryNetwork,
  MessageRouter,
  protocol,
  RemoteClient,
  RemoteServer,
} from "../../remote/mod.ts";
import { FAULT_TEXT_MAX } from "../../remote/wire/server_session.ts";
import "../support/dirty_buffers.ts";

interface Work extends Message<string> {
  readonly type: "work";
  readonly how: "throw" | "reject" | "late" | "any";
  readonly text: string;
}
const WorkProtocol = protocol<Work>({ work: { name: "Work", request: json(), reply: json() } });

/** Fails as it is told to. */
class Last extends Actor<Work> {
  work({ how, text }: Work): string | LateReply<string> {
    const error = new RangeError(text);
    if (how === "reject") throw new Rejection(text, { text });
    if (how === "throw") throw error;
    if (how === "any") throw new AggregateError([error, new Error("another")]);
    const reply = new LateReply<string>();
    reply.reject(new Error("the work has failed", { cause: error }));
    return reply;
  }
}

/** Asks the next one, and fails with it. */
class Between extends Actor<Work> {
  readonly #next: ActorRef<Work>;
  constructor(next: ActorRef<Work>) {
    super();
    this.#next = next;
  }
  async work(msg: Work): Promise<string> {
    return await this.#next.send(msg);
  }
}

Deno.test("an error that comes through two nodes, local actors and a LateReply keeps the text of its first cause", async () => {
  const transport = new MemoryNetwork();
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  const serve = (actor: ActorRef<Work>, port: number) => {
    const handler = new LocalNode(`node-${port}`).handler(actor, { name: "worker" });
    return RemoteServer.bind(`h:${port}`, { transport }, new MessageRouter().route(WorkProtocol, handler));
  };
  const connect = (port: number) => RemoteClient.connect(`h:${port}`, { transport });
  const strategy = SupervisorStrategy.resume;
  const between = (next: ActorRef<Work>) => system.spawn(() => new Between(next), { strategy });
  await using far = await serve(system.spawn(() => new Last(), { strategy }), 1);
  await using toFar = await connect(far.address.port);
  await using near = await serve(between(between(toFar.remoteAddr("worker", WorkProtocol))), 2);
  await using client = await connect(near.address.port);
  const ask = (how: Work["how"]) =>
    client.remoteAddr("worker", WorkProtocol).send({ type: "work", how, text: "no disk" });
  for (const how of ["throw", "late", "any"] as const) {
    const error = await assertRejects(() => ask(how), ActorFailedError);
    assertStringIncludes(error.message, "RangeError: no disk", how);
    assertEquals(error.message.split("no disk").length, 2, "it is told once");
  }
  const rejection = await assertRejects(() => ask("reject"), Rejection<unknown>);
  assertEquals([rejection.message, rejection.detail], ["no disk", { text: "no disk" }]);
});

Deno.test("a huge error message is truncated with an ellipsis and fails only its own ask", async () => {
  const transport = new MemoryNetwork();
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  const worker = system.spawn(() => new Last(), { strategy: SupervisorStrategy.resume });
  const router = new MessageRouter().route(WorkProtocol, new LocalNode("node").handler(worker, { name: "worker" }));
  for (const frameBytesMax of [4_096, 8_192, undefined]) {
    const options = { transport, ...frameBytesMax !== undefined && { frameBytesMax } };
    await using server = await RemoteServer.bind("h:1", { transport, frameBytesMax: 1_000_000 }, router);
    await using client = await RemoteClient.connect("h:1", options);
    for (const character of ["x", "\u00fc", "\u6771", "\u{1F600}"]) {
      for (const how of ["reject", "throw", "late"] as const) {
        const text = character.repeat(100_000);
        const error = await client.remoteAddr("worker", WorkProtocol).send({ type: "work", how, text }).catch((e) => e);
        assert(how === "reject" ? error instanceof Rejection : error instanceof ActorFailedError, String(error));
        assertStringIncludes(error.message, `${character.repeat(50)}`);
        assertStringIncludes(error.message, "\u2026");
        assert(error.message.length <= FAULT_TEXT_MAX + 100);
      }
    }
    assertEquals(server.connections, 1);
  }
});
