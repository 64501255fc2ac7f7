// Only Cinema's in-process transports may listen on a public address without a key. No transport here opens a socket.

import { assertEquals, assertRejects } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { BindError, MemoryNetwork, RemoteServer, type Transport } from "../../remote/mod.ts";
import { test } from "../support/pure.ts";

const KEY = new Uint8Array(32).fill(7);

/** A program's own transport, which records the addresses that it listens on. */
function customTransport(): Transport & { readonly hosts: string[] } {
  const network = new MemoryNetwork();
  const hosts: string[] = [];
  return {
    hosts,
    connect: (address) => network.connect(address),
    listen(address) {
      hosts.push(address.hostname);
      return network.listen(address);
    },
  };
}

test("a server or node with a custom transport refuses a public address without a key", async () => {
  const transport = customTransport();
  await assertRejects(() => RemoteServer.bind("0.0.0.0:7000", { transport }), BindError, "custom transport and no key");
  await using node = new ClusterNode("one", "one:7000", { transport });
  await assertRejects(() => node.startServer(), BindError, "custom transport and no key");
  assertEquals(transport.hosts, []);
});

test("a custom transport listens with a key, with insecure, or on loopback", async () => {
  const transport = customTransport();
  await using _keyed = await RemoteServer.bind("keyed:7000", { transport, key: KEY });
  await using _open = await RemoteServer.bind("open:7000", { transport, insecure: true });
  await using _local = await RemoteServer.bind("127.0.0.1:7000", { transport });
  assertEquals(transport.hosts, ["keyed", "open", "127.0.0.1"]);
});

test("a port for Cinema-rs needs insecure with a custom transport, but not with a MemoryNetwork", async () => {
  await using custom = new ClusterNode("one", "one:7000", { transport: customTransport(), key: KEY });
  await custom.join([]);
  await assertRejects(() => custom.startCompatServer(7001), BindError, "insecure");
  assertEquals(await custom.startCompatServer(7001, { insecure: true }), 7001);
  await using inMemory = new ClusterNode("two", "two:7000", { transport: new MemoryNetwork() });
  await inMemory.join([]);
  assertEquals(await inMemory.startCompatServer(7001), 7001);
});
