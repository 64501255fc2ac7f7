import { assertEquals } from "@std/assert";
import postgres from "postgres";
import { isLong, serverUrl } from "../clients.ts";
import { ServiceNode } from "./node.ts";

/** The service uses the default schema, so it gets a database of its own. Returns its URL. */
async function newDatabase(cleanUp: AsyncDisposableStack): Promise<string> {
  const sql = cleanUp.adopt(postgres(serverUrl(), { max: 1 }), (sql) => sql.end());
  const name = `service_${crypto.randomUUID().slice(0, 8)}`;
  await sql.unsafe(`create database ${name}`);
  cleanUp.defer(async () => void await sql.unsafe(`drop database ${name} with (force)`));
  return Object.assign(new URL(serverUrl()), { pathname: name }).href;
}

Deno.test("examples/service keeps a deposit through a kill, and ends well after SIGTERM", async () => {
  await using cleanUp = new AsyncDisposableStack();
  await using node = new ServiceNode("node-1");
  const settings = {
    DATABASE_URL: await newDatabase(cleanUp),
    CLUSTER_KEY: crypto.randomUUID(),
    SEEDS: `127.0.0.1:${node.clusterPort}`,
  };
  const call = async (path: string, init?: RequestInit) => await (await fetch(new URL(path, node.url), init)).json();
  await node.start(settings);
  await call("/wallets/ada", { method: "PUT" });
  await call("/wallets/ada/deposits/first", { method: "PUT", body: '{"cents": 5}' });
  await node.stop("SIGKILL");
  await node.start(settings);
  assertEquals(await call("/wallets/ada"), { cents: 5 });
  await node.stop("SIGTERM");
});

Deno.test(
  { name: "examples/service without a cluster exits when a later one has replaced it", ignore: !isLong },
  async () => {
    await using cleanUp = new AsyncDisposableStack();
    const settings = { DATABASE_URL: await newDatabase(cleanUp) };
    await using first = new ServiceNode("first");
    await using second = new ServiceNode("second");
    await first.start(settings);
    const ended = first.ended();
    await second.start(settings);
    assertEquals([await ended, first.logged.get("closed")], [1, 1]);
    await second.stop("SIGTERM");
  },
);
