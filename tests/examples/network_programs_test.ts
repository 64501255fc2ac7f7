// The manual's programs that need a file or real sockets.

import { assertEquals } from "@std/assert";
import protobuf from "protobufjs";
import { ask, type MessagesOf, type MethodActor } from "../../mod.ts";
import { MemoryNetwork, type Protocol, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { readText } from "../../.tools/lint/source_tree.ts";
import { until } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { edited } from "./edited.ts";
import { blockOf, recipeTest, type Untyped } from "./recipes.ts";

needs("net", "read", "write");

interface Calculator extends MethodActor {
  add(operand: { n: number }): { value: number };
}

recipeTest("the protocol from the manual's .proto file carries asks and replies", async ({ run, clock }) => {
  const [, schema] = /```proto\n([^]*?)```/.exec(await readText("examples/guide/actors/remote_actors.md"))!;
  const file = await Deno.makeTempFile({ suffix: ".proto" });
  await using cleanUp = new AsyncDisposableStack();
  cleanUp.defer(() => Deno.remove(file));
  await Deno.writeTextFile(file, schema!);
  const code = (await blockOf("actors/remote_actors", "protobuf.load")).replace('"calculator.proto"', "file");
  const result = "[system.spawn(() => new Calculator()), CalculatorProtocol]";
  const [addr, Calculating]: [Untyped, Protocol<MessagesOf<Calculator>>] = await run(code, result, {
    file,
    protobuf,
    protocol,
  });
  const options = { clock, transport: new MemoryNetwork() };
  await using server = await RemoteServer.bind("server:7000", options);
  server.register("calculator", addr, Calculating);
  await using client = await RemoteClient.connect("server:7000", options);
  const calculator = ask(client.remoteAddr("calculator", Calculating));
  const values: number[] = [];
  for (const n of [0, 2, 3]) values.push((await calculator.add({ n })).value);
  assertEquals(values, [0, 2, 5]);
});

recipeTest("the manual's echo server ends the actor of each socket, and closes the rest at its stop", async (test) => {
  const code = edited(await blockOf("actors/streams", "class Connection"), {
    "class Server extends MethodActor {": "$& count(_, ctx) { return ctx.children.length; }",
    "port: 7000": "port: 0",
    "ctx.addStream(listener": "listening.resolve(listener.addr.port); $&",
  });
  const listening = Promise.withResolvers<number>();
  const server = await test.run(code, "system.spawn(() => new Server())", { listening });
  const port = await listening.promise;
  const idle = await Deno.connect({ port });
  const talker = await Deno.connect({ port });
  const text = "Hello".repeat(100_000);
  const [echo] = await Promise.all([
    new Response(talker.readable).text(),
    new Blob([text]).stream().pipeTo(talker.writable, { preventClose: true }).then(() => talker.closeWrite()),
  ]);
  assertEquals(echo, text);
  await until(async () => await server.send({ type: "count" }) === 1);
  await test.system.stop(server);
  assertEquals(await new Response(idle.readable).text(), "");
});
