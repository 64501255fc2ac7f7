import { assertEquals, assertNotStrictEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { ConnectError, ConnectionPool } from "../../../remote/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { DeskProtocol, Office } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/dirty_buffers.ts";

needs("net");

Deno.test("ConnectionPool shares one client between concurrent connect() calls", async () => {
  await using office = await Office.open();
  await using pool = new ConnectionPool();
  const address = office.server.address;
  const [one, other] = await Promise.all([pool.connect(address), pool.connect(address)]);
  assertStrictEquals(one, other);
  assertEquals([pool.size, office.server.connections], [1, 1]);
  assertEquals(await one.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "hi" }), "hi");
});

Deno.test("ConnectionPool replaces a closed client on the next connect()", async () => {
  await using office = await Office.open();
  await using pool = new ConnectionPool();
  const first = await pool.connect(office.server.address);
  await first.close();
  assertEquals(pool.size, 0);
  const second = await pool.connect(office.server.address);
  assertNotStrictEquals(first, second);
});

Deno.test("ConnectionPool does not cache a failed connection attempt", async () => {
  await using office = await Office.open();
  await using pool = new ConnectionPool();
  const { address } = office.server;
  await office.server.shutdown();
  await assertRejects(() => pool.connect(address), ConnectError);
  assertEquals(pool.size, 0);
  await office.bind();
  await pool.connect(address);
});

Deno.test("ConnectionPool.connect() rejects when the pool is full or closed", async () => {
  await using office = await Office.open();
  const pool = new ConnectionPool({ maxConnections: 1 });
  const client = await pool.connect(office.server.address);
  await assertRejects(() => pool.connect({ hostname: "127.0.0.1", port: 1 }), ConnectError, "maxConnections is 1");
  await pool.close();
  await client.closed;
  await assertRejects(() => pool.connect(office.server.address), ConnectError, "closed");
});

Deno.test("ConnectionPool.close() rejects an invalid timeout and leaves the pool open", async () => {
  await using office = await Office.open();
  await using pool = new ConnectionPool();
  const client = await pool.connect(office.server.address);
  for (const timeout of [-1, NaN]) await assertRejects(() => pool.close({ timeout }), RangeError, "as timeout");
  assertStrictEquals(await pool.connect(office.server.address), client);
  assertEquals(await client.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "hi" }), "hi");
});

Deno.test("ConnectionPool.close() aborts a pending connect to a silent server", async () => {
  using silent = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const clock = new ManualClock(); // its time stands still, so that no time-out can help
  const pool = new ConnectionPool({ clock });
  const connecting = assertRejects(() => pool.connect(silent.addr), ConnectError, "the pool is closed");
  const peer = await silent.accept();
  await pool.close();
  await connecting;
  assertEquals(pool.size, 0);
  peer.close();
});
