// Backoffs, permits and leases on PostgreSQL, in real time.

import { assertEquals, assertGreaterOrEqual } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor, systemClock, tell } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity, PostgresStore, workflow } from "@cinema/cinema/durable";
import { until } from "../../support/patience.ts";
import { newSchema, postgresJs, serverUrl } from "../clients.ts";

/** A node with connections of its own. Disposing of it hands its one shard over. */
async function startNode(id: string, schema: string, seeds: string[] = []) {
  const stack = new AsyncDisposableStack();
  const { client } = stack.use(postgresJs(serverUrl()));
  const store = stack.use(await PostgresStore.open(client, { schema, shards: 1 }));
  // A node that leaves waits for all systems on its clock, as if they shared its process.
  const clock = { ...systemClock };
  const system = stack.use(new ActorSystem({ clock }));
  const node = stack.use(new ClusterNode(id, "127.0.0.1:0", { clock }));
  await node.join(seeds);
  const entities = stack.use(await Entities.open(system, { store, node }));
  return { id, entities, addr: node.addr, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

Deno.test("a step's backoff outlasts a deployment", async () => {
  const schema = newSchema();
  const attempts: number[] = [];
  const send = () => {
    if (attempts.push(performance.now()) === 1) throw new Error("503");
  };
  const Mails = workflow("mail", (_: void, { step }) => step("send", send, { backoff: () => 3_000 }));
  {
    await using first = await startNode("first", schema);
    first.entities.host(Mails);
    await first.entities.at(Mails, "a").start();
    await until(() => attempts.length === 1);
  }
  await using second = await startNode("second", schema);
  second.entities.host(Mails);
  await second.entities.at(Mails, "a").result();
  assertGreaterOrEqual(attempts[1]! - attempts[0]!, 2_900);
});

Deno.test("a job's steps run side by side while two imports hold all shared permits", async () => {
  const imported = Promise.withResolvers<void>();
  const written = Promise.withResolvers<void>();
  let running = 0;
  const Jobs = workflow("job", async (isImport: boolean, { map, step }) => {
    const load = () => {
      running++;
      return imported.promise;
    };
    if (isImport) await map(Array.from({ length: 70 }), () => step("load", load));
    else await Promise.all([step("read", () => written.promise), step("write", () => written.resolve())]);
  });
  await using node = await startNode("first", newSchema());
  node.entities.host(Jobs, { queue: { concurrency: 10 } });
  for (const key of "ab") await node.entities.at(Jobs, key).start(true);
  await until(() => running >= 120);
  await node.entities.at(Jobs, "small").start(false);
  await node.entities.at(Jobs, "small").result();
  assertEquals(running, 120);
  imported.resolve();
  for (const key of "ab") await node.entities.at(Jobs, key).result();
});

Deno.test("a host that stops just after another lets its idle keys move while one key is busy", async () => {
  const schema = newSchema();
  const booked = Promise.withResolvers<void>();
  let booking: AbortSignal | undefined;
  class Account extends MethodActor {
    async book(_: object, ctx: ContextOf<Account>): Promise<void> {
      booking = ctx.signal;
      await booked.promise;
    }
    isBooking(): boolean {
      return booking?.aborted === false;
    }
  }
  const Accounts = entity<Account>("account");
  await using web = await startNode("web", schema);
  await using stack = new AsyncDisposableStack();
  const hosts = [];
  for (const id of ["one", "two", "three"]) hosts.push(stack.use(await startNode(id, schema, [web.addr])));
  for (const { entities } of hosts) entities.hostInMemory(Accounts, () => new Account(), { stopTimeout: 20_000 });
  const ownerOf = async () => (await web.entities.locate(Accounts, "busy"))?.node;
  await ask(web.entities.at(Accounts, "busy")).isBooking();
  await new Promise((resolve) => setTimeout(resolve, 3_000)); // Heartbeats must have listed all hosts.
  await tell(web.entities.at(Accounts, "busy")).book();
  const owner = await ownerOf();

  await hosts.find(({ id }) => id !== owner)![Symbol.asyncDispose]();
  const stopped = hosts.find(({ id }) => id === owner)![Symbol.asyncDispose]();
  try {
    await until(async () => await ownerOf().catch(() => owner) !== owner);
    assertEquals(await ask(web.entities.at(Accounts, "idle")).isBooking(), true);
  } finally {
    booked.resolve();
    await stopped;
  }
});
