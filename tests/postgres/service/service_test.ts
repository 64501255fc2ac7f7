import { assertEquals } from "@std/assert";
import { isLong, newDatabase } from "../clients.ts";
import { until } from "../replicas/process.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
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

Deno.test({ name: "Its health check fails while the database is down or read-only", ignore: !isLong }, async () => {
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
  await until("It is healthy again", async () => await status() === 204);
  await server.value("alter system set default_transaction_read_only = on");
  await server.value("select pg_reload_conf()");
  await until("It cannot renew its lease", async () => await status() === 503);
});
