// A program's test may replace the global `crypto` with a stub, as `vi.stubGlobal` does.

import { assertEquals, assertNotEquals } from "@std/assert";
import { ActorSystem, ask, MethodActor, systemRandom } from "../../../mod.ts";
import { MemoryNetwork, protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { randomUuid } from "../../../src/base/random.ts";
import { Entities, workflow } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";

function stubCrypto(stub: object): Disposable {
  const real = Object.getOwnPropertyDescriptor(globalThis, "crypto")!;
  Object.defineProperty(globalThis, "crypto", { value: stub, configurable: true });
  return { [Symbol.dispose]: () => void Object.defineProperty(globalThis, "crypto", real) };
}

function countingStub(): object {
  let count = 0;
  return { randomUUID: () => `id-${++count}` };
}

test("random bytes differ although a stub of crypto lacks getRandomValues, or leaves the array empty", () => {
  for (const stub of [countingStub(), { getRandomValues: (array: Uint8Array) => array }]) {
    using _stub = stubCrypto(stub);
    assertNotEquals(systemRandom.bytes(16), systemRandom.bytes(16));
    assertNotEquals(randomUuid(), randomUuid());
  }
});

test("a workflow runs with a stub of crypto, whose randomUUID it gets", async () => {
  using _stub = stubCrypto(countingStub());
  const Orders = workflow("order", (_: void, { step }) => step("id", () => crypto.randomUUID()));
  await using entities = await Entities.open();
  entities.host(Orders);
  await entities.at(Orders, "17").start();
  assertEquals((await entities.at(Orders, "17").result()).slice(0, 3), "id-");
});

test("a connection with a key carries a large message with a stub of crypto", async () => {
  using _stub = stubCrypto(countingStub());
  class Scale extends MethodActor {
    weigh({ text }: { text: string }): number {
      return text.length;
    }
  }
  const Scales = protocol(Scale, ["weigh"]);
  await using system = new ActorSystem();
  const options = { transport: new MemoryNetwork(), key: "a key that has at least thirty-two characters" };
  await using server = await RemoteServer.bind("server:7000", options);
  server.register("scale", system.spawn(() => new Scale()), Scales);
  await using client = await RemoteClient.connect("server:7000", options);
  assertEquals(await ask(client.remoteAddr("scale", Scales)).weigh({ text: "x".repeat(100_000) }), 100_000);
});
