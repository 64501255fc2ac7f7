// Branches, shields, time and randomness on PostgreSQL, while the workflows move between the nodes of a cluster.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, type Message, Rejection } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, workflow, type WorkflowCode } from "@cinema/cinema/durable";
import { until } from "../support/patience.ts";
import { newSchema, postgresJs, serverUrl } from "./clients.ts";

type Go = Message & { type: "go" };
const Trips = workflow<void, string, Go>("trip");
const Quotes = workflow<void>("quote");
const OPTIONS = { strict: true };

/** What the nodes have done, as `key: effect`. A step that a handover interrupts runs twice. */
type Effects = Map<string, string>;

/** It waits for "go" in a race, in a map and in a shield, so that a handover can find it in each. */
function trip(node: string, effects: Effects): WorkflowCode<void, string, Go> {
  return async (_, { key, map, race, receive, shield, sleep, step }) => {
    const note = (effect: string) => () => void effects.set(`${key}: ${effect}`, node);
    const act = (effect: string) => step(effect, note(effect), { undo: note(`undo ${effect}`) });
    const drawn = `${Date.now()} ${new Date().toISOString()} ${Math.random()} ${crypto.randomUUID()}`;
    await step("draw", note(`drawn ${drawn}`));
    try {
      await race([() => act("offer").then(() => sleep(3_600_000)), () => receive("go")]);
      await map([1, 2, 3], async (seat) => {
        await act(`seat ${seat}`);
        if (seat === 1) await receive("go");
      }, { concurrency: 2 });
      return drawn;
    } finally {
      await shield(async () => {
        await step("closing", note("closing"));
        await receive("go");
        await step("closed", note(`closed ${drawn}`));
      });
    }
  };
}

/** A node with connections of its own. Disposing of it hands its shards over. */
async function startNode(id: string, schema: string, seeds: string[], reports: unknown[]) {
  const stack = new AsyncDisposableStack();
  const { client } = stack.use(postgresJs(serverUrl()));
  const store = stack.use(await PostgresStore.open(client, { schema, shards: 4 }));
  const system = stack.use(new ActorSystem({ onUnobservedFailure: ({ error }) => void reports.push(error) }));
  const node = stack.use(new ClusterNode(id, "127.0.0.1:0"));
  await node.join(seeds);
  const entities = stack.use(await Entities.open(system, { store, node }));
  return { entities, addr: node.addr, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

Deno.test("race(), map(), shield(), time and random values replay on another node after a handover", async () => {
  const [schema, effects, reports] = [newSchema(), new Map() as Effects, [] as unknown[]];
  await using first = await startNode("first", schema, [], reports);
  await using second = await startNode("second", schema, [first.addr], reports);
  first.entities.host(Trips, trip("first", effects), OPTIONS);
  const at = (key: string) => second.entities.at(Trips, key);
  const has = (key: string, effect: string) => until(() => effects.has(`${key}: ${effect}`));
  const go = (key: string) => at(key).send({ type: "go" });
  const keys = ["in a race", "in a map", "in a shield", "cancelled"];
  for (const key of keys) await at(key).start();
  for (const key of keys) await has(key, "offer");
  for (const key of keys.slice(1)) await go(key).then(() => has(key, "seat 3"));
  await go("in a shield");
  await at("cancelled").cancel("Called off");
  for (const key of keys.slice(2)) await has(key, "closing");

  await first[Symbol.asyncDispose]();
  second.entities.host(Trips, trip("second", effects), OPTIONS);
  for (const [key, count] of [["in a race", 3], ["in a map", 2], ["in a shield", 1], ["cancelled", 1]] as const) {
    for (let n = 0; n < count; n++) await go(key);
  }

  await assertRejects(() => at("cancelled").result(), Rejection, "Called off");
  for (const key of keys) {
    const own = [...effects.keys()].filter((one) => one.startsWith(`${key}: `));
    const drawn = own[0]!.slice(`${key}: drawn `.length);
    if (key !== "cancelled") assertEquals(await at(key).result(), drawn);
    const seats = ["seat 1", "seat 2", "seat 3"];
    const undos = key === "cancelled" ? seats.map((seat) => `undo ${seat}`) : [];
    const expected = [`drawn ${drawn}`, "offer", "undo offer", ...seats, "closing", `closed ${drawn}`, ...undos];
    const all = [...effects.keys()].filter((one) => one.startsWith(`${key}: `));
    assertEquals(all.sort(), expected.map((effect) => `${key}: ${effect}`).sort());
    assertEquals([effects.get(`${key}: drawn ${drawn}`), effects.get(`${key}: closed ${drawn}`)], ["first", "second"]);
  }
  assertEquals(reports, []);
});

Deno.test("retries on every node of a cluster count toward the queue's rate limit", async () => {
  const [schema, calls] = [newSchema(), [] as string[]];
  await using first = await startNode("first", schema, [], []);
  await using second = await startNode("second", schema, [first.addr], []);
  const queue = { rate: { count: 12, per: 3_600_000, countRetries: true } };
  for (const { entities } of [first, second]) {
    const request = (key: string) => Promise.reject(new Error(`Too many requests: ${calls.push(key)}`));
    entities.host(Quotes, (_, { key, step }) => step<void>("request", () => request(key), { backoff: () => 1 }), {
      ...OPTIONS,
      queue,
    });
  }
  const quotes = [..."abcdef"].map((key) => first.entities.at(Quotes, key));
  await Promise.all(quotes.map((quote) => quote.start()));
  for (const quote of quotes) {
    await until(async () => {
      const { retryAt, waits } = await quote.status();
      return retryAt !== undefined || (waits === "queue" && calls.length >= 12);
    });
  }
  assertEquals(calls.length, 12);
});
