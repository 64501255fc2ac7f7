import { assertEquals, assertRejects } from "@std/assert";
import { newReplicaName } from "../../../../cluster/node/replica_names.ts";
import { ReplicaTransport } from "../../../../src/entities/replica/transport.ts";
import { Tunnel } from "../../../../src/entities/replica/tunnel/tunnel.ts";
import type { Leaseholder, Leases } from "../../../../src/store/postgres/replica_table.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { testTransport } from "../../../conformance/transport_suite.ts";
import { needs } from "../../../support/permissions.ts";
import { MemoryPacketTable } from "./memory_packet_table.ts";
import { twoReplicas } from "./transports.ts";

needs("net");

const LOOPBACK = { hostname: "127.0.0.1", port: 0 };

testTransport("The tunnel", (stack) => {
  const table = new MemoryPacketTable();
  return twoReplicas(stack, (self) => ({ table, subscribe: ({ notified }) => table.subscribe(self, notified) }));
});

/** Replicas that all have a lease. */
class Replicas extends AsyncDisposableStack {
  readonly clock = new ManualClock();
  readonly table = new MemoryPacketTable();
  readonly #heartbeats = new Map<string, (names: readonly string[]) => void>();
  holders: Promise<Leaseholder[]> = Promise.resolve([]);

  add(hasPort: boolean, self = newReplicaName({ hasPort })) {
    const { clock, table } = this;
    const tunnel = new Tunnel({ self, table, clock, subscribe: ({ notified }) => table.subscribe(self, notified) });
    const transport = new ReplicaTransport(self, {
      replicas: async () => ({ holders: await this.holders }) as unknown as Leases,
      onHeartbeat: (listener) => this.#heartbeats.set(self, listener),
    }, this.use(tunnel));
    for (const listener of this.#heartbeats.values()) listener([...this.#heartbeats.keys()]);
    return Object.assign(transport, { self });
  }

  closing<T extends { close(): void } | undefined>(end: T): T {
    return this.adopt(end, () => end?.close());
  }
}

Deno.test("Replicas that all have a port use TCP, and send no SQL statement", async () => {
  await using replicas = new Replicas();
  const [client, server] = [replicas.add(true), replicas.add(true)];
  for (const _port of ["of the node", "of a bridge"]) {
    const listener = replicas.closing(await server.listen(LOOPBACK));
    replicas.closing(await client.connect(listener.address));
    assertEquals(replicas.closing(await listener.accept())!.remote.hostname, "127.0.0.1");
  }
  await replicas.clock.advance(60_000);
  assertEquals([replicas.table.statements, replicas.table.sweeps, replicas.table.listeners.size], [[], 0, 0]);
});

Deno.test("The port of a replica is free once its listener has stopped accepting", async () => {
  await using replicas = new Replicas();
  const listener = await replicas.add(true).listen(LOOPBACK);
  const accepting = listener.accept();
  listener.close();
  await accepting;
  assertEquals(replicas.closing(await replicas.add(true).listen(listener.address)).address, listener.address);
});

Deno.test("A replica without a port reaches the latest holder of an address through the tunnel", async () => {
  await using replicas = new Replicas();
  const [client, former, server] = [replicas.add(false), replicas.add(true), replicas.add(true)];
  const listener = replicas.closing(await server.listen(LOOPBACK));
  await assertRejects(() => client.connect(listener.address), Error, "Cannot find a replica at 127.0.0.1");
  const addr = `127.0.0.1:${listener.address.port}`;
  replicas.holders = Promise.resolve([former, server].map(({ self }, heardAt) => ({ name: self, addr, heardAt })));
  await client.connect(listener.address);
  assertEquals((await listener.accept())!.remote.hostname, client.self);
});

Deno.test("A connection to a replica without a lease runs no SQL statement until it has one", async () => {
  await using replicas = new Replicas();
  const address = { hostname: newReplicaName({ hasPort: false }), port: 1 };
  const connecting = replicas.add(true).connect(address);
  await replicas.clock.advance(3_000);
  assertEquals(replicas.table.statements, []);
  await replicas.add(false, address.hostname).listen(address);
  assertEquals((await connecting).remote.hostname, address.hostname);
});

Deno.test("An attempt to connect can be aborted while the database is unavailable", async () => {
  await using replicas = new Replicas();
  replicas.holders = new Promise(() => {});
  const stop = new AbortController();
  const connecting = replicas.add(false).connect(LOOPBACK, stop);
  stop.abort(new Error("enough"));
  await assertRejects(() => connecting, Error, "enough");
});
