import { assertEquals } from "@std/assert";
import { Dialler } from "../../../remote/client/dialler.ts";
import { MemoryNetwork, RemoteServer, type Transport } from "../../../remote/mod.ts";
import { inProcess } from "../../../remote/transport/transport.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import "../../support/dirty_buffers.ts";

Deno.test("dial() outlasts connectTimeout over the steps of a handshake only with isTimeoutPerStep", async () => {
  const network = new MemoryNetwork();
  const server = { hostname: "a", port: 1, key: "a secret for this test, which is long enough" };
  await using _ = await RemoteServer.bind("a:1", { key: server.key, transport: network, clock: new ManualClock() });
  const clock = new ManualClock();
  // Only a read moves the time, so the real duration of Web Crypto does not matter.
  const transport: Transport = inProcess({
    listen: (address) => network.listen(address),
    async connect(address) {
      const inner = await network.connect(address);
      const read = () => inner.read().finally(() => clock.advance(2_000));
      return { remote: inner.remote, read, write: (bytes) => inner.write(bytes), close: () => inner.close() };
    },
  });
  for (const [isTimeoutPerStep, expected] of [[true, "connected"], [false, "ConnectError"]] as const) {
    const options = { ...server, transport, clock, connectTimeout: 3_000, isTimeoutPerStep };
    const dialled = (await Dialler.create(options)).dial();
    const outcome = dialled.then(({ connection }) => (connection.close(), "connected"), ({ name }) => name);
    assertEquals(await outcome, expected);
  }
});
