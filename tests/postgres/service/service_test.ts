import { assertEquals } from "@std/assert";
import { isLong, newDatabase, postgresJs } from "../clients.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { until } from "../../support/patience.ts";
import { ServiceNode } from "./node.ts";

Deno.test("examples/service keeps a deposit through a restart, and ends well after SIGTERM", async () => {
  await using database = await newDatabase();
  await using node = new ServiceNode("node-1");
  const call = async (path: string, init?: RequestInit) => await (await fetch(new URL(path, node.url), init)).json();
  await node.start({ DATABASE_URL: database.url });
  await call("/wallets/ada", { method: "PUT" });
  await call("/wallets/ada/deposits/first", { method: "PUT", body: '{"cents": 5}' });
  // After a kill, the next replica waits for two missed heartbeats.
  await node.stop(isLong ? "SIGKILL" : "SIGTERM");
  await node.start({ DATABASE_URL: database.url });
  assertEquals(await call("/wallets/ada"), { cents: 5 });
  await node.stop("SIGTERM");
});

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.test(`After ${signal} examples/service releases its lease, despite a hanging request and a further SIGTERM`, async () => {
    await using database = await newDatabase();
    await using client = postgresJs(database.url);
    await using node = new ServiceNode("node-1");
    await node.start({ DATABASE_URL: database.url, LISTEN: "false" });
    using slow = await Deno.connect({ hostname: node.url.hostname, port: Number(node.url.port) });
    await slow.write(new TextEncoder().encode("PUT /transfers/a HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\n{"));
    await (await fetch(new URL("/health", node.url))).text();
    const repeated = until(() => node.logged.has("stopping"), "It is stopping").then(() => node.stop("SIGTERM"));
    await Promise.all([node.stop(signal), repeated]);
    assertEquals([...await client.run("select name from cinema.node") as []], []);
  });
}

Deno.test({ name: "examples/service is unhealthy if PostgreSQL is down or read-only", ignore: !isLong }, async () => {
  await using server = await PostgresServer.start();
  await using node = new ServiceNode("node-1");
  const status = async () => {
    const response = await fetch(new URL("/health", node.url));
    await response.body?.cancel();
    return response.status;
  };
  await node.start({ DATABASE_URL: server.url });
  assertEquals(await status(), 204);
  await server.stop();
  assertEquals(await status(), 503);
  await server.run();
  await until(async () => await status() === 204, "It is healthy again");
  await server.value("alter system set default_transaction_read_only = on");
  await server.value("select pg_reload_conf()");
  await until(async () => await status() === 503, "It cannot renew its lease");
});
