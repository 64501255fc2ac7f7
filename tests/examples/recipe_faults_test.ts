// The programs of the manual for clusters, pipelines, durable actors and workflows, each under a fault.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Keyring } from "../../examples/encryption/keyring.ts";
import { Actor, ActorFailedError, type Context, MailboxClosedError, type Message } from "../../mod.ts";
import { MemoryNetwork, NoRouteError, protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import { needs } from "../support/permissions.ts";
import { edited } from "./edited.ts";
import { blockOf, programOf, type RecipeContext, recipeTest } from "./recipes.ts";

needs("read");

recipeTest("the program that reads a stream throws if its stream fails", async ({ run }) => {
  const code = (await programOf("actors/streams", "class Sales")).replace(
    "yield*",
    'throw new Error("No file"); yield*',
  );
  await assertRejects(() => run(code, "undefined"), MailboxClosedError);
});

recipeTest("the group of visits keeps its counts if one user's visits keep failing", async ({ run, clock }) => {
  await using node = new ClusterNode("node-1", "127.0.0.1:0", { clock, transport: new MemoryNetwork() });
  const code = (await blockOf("actors/clusters", "class Visits"))
    .replace("const count", 'if (user === "bad") throw new Error("A bad user"); const count');
  const visits = await run(code, "ask(visits)", { node, ClusterClient, protocol, console: { log() {} } });
  for (let attempt = 0; attempt < 4; attempt++) {
    await assertRejects(() => visits.visit({ user: "bad" }), ActorFailedError);
    await clock.settle();
  }
  assertEquals(await visits.visit({ user: "ann" }), 3);
});

recipeTest("a drain loses no line of a filter that was spawned after its receiver", async ({ run, clock, system }) => {
  type Line = Message & { type: "line"; text: string };
  let written = 0;
  class Writer extends Actor<Line> {
    async line(_: Line, ctx: Context<Line>): Promise<void> {
      await ctx.sleep(1);
      written++;
    }
  }
  const next = system.spawn(() => new Writer(), { capacity: 2 });
  const code = await blockOf("actors/typed_messages", "class Filter");
  const filter = await run(code, "system.spawn(() => new Filter())", { next });
  for (let line = 0; line < 20; line++) await filter.doSend({ type: "line", text: "Hello" });
  await Promise.all([system.shutdown({ drain: true }), clock.advance(1_000)]);
  assertEquals(written, 20);
});

recipeTest("the encrypted payout pays once if the bank's reply is lost", async ({ run, clock }) => {
  const payments = new Set<string>();
  let requests = 0;
  function pay(_account: string, options?: { idempotencyKey: string }): string {
    requests++;
    payments.add(options?.idempotencyKey ?? crypto.randomUUID());
    if (requests === 1) throw new Error("The connection was reset");
    return "receipt";
  }
  const scope = { Keyring, FIRST_KEY: "1".repeat(64), SECOND_KEY: "2".repeat(64), pay };
  await run(await blockOf("recipes/workflows", "Keyring"), "undefined", scope);
  await clock.advance(10_000);
  assertEquals({ requests, payments: payments.size }, { requests: 2, payments: 1 });
});

/** An error with the shape of got's. */
class HTTPError extends Error {
  readonly response: { statusCode: number };

  constructor(statusCode: number) {
    super(`Status ${statusCode}`);
    this.response = { statusCode };
  }
}

/** Runs the step of the HTTP client with a fault in its first request, and returns the status after a minute. */
async function statusAfter(
  { run, clock }: RecipeContext,
  firstRequest: (signal: AbortSignal | undefined) => Promise<never>,
): Promise<string> {
  let requests = 0;
  const client = {
    get: (_url: string, options?: { signal: AbortSignal }) => ({
      json: () => ++requests === 1 ? firstRequest(options?.signal) : Promise.resolve({ name: "Ada" }),
    }),
  };
  const code = `const Lookups = workflow("lookup", async (url, { step }) => {
    ${await blockOf("recipes/workflows", "HTTPError")}
  });
  entities.host(Lookups);`;
  const lookup = await run(code, 'entities.at(Lookups, "ada")', { client, HTTPError });
  await lookup.start("/customers/ada");
  await clock.advance(60_000);
  return (await lookup.status()).kind;
}

recipeTest("the step of an HTTP client aborts and retries a request that hangs", async (context) => {
  let isAborted = false;
  const status = await statusAfter(context, (signal) =>
    new Promise((_, reject) => {
      signal?.addEventListener("abort", () => {
        isAborted = true;
        reject(signal.reason);
      });
    }));
  assertEquals({ status, isAborted }, { status: "done", isAborted: true });
});

recipeTest("the step of an HTTP client retries after the status 408", async (context) => {
  assertEquals(await statusAfter(context, () => Promise.reject(new HTTPError(408))), "done");
});

recipeTest("the step of an HTTP client gives up after the status 404", async (context) => {
  assertEquals(await statusAfter(context, () => Promise.reject(new HTTPError(404))), "undone");
});

recipeTest("a hook repeats its idempotency key after a lost reply and a 404, and ends at a 410", async (test) => {
  const keys: (string | null)[] = [];
  function fetch(_url: string, { headers }: RequestInit): Response {
    keys.push(new Headers(headers).get("idempotency-key"));
    if (keys.length === 1) throw new Error("The connection was reset");
    return new Response(null, { status: keys.length === 2 ? 404 : 410 });
  }
  const hook = await test.run(await blockOf("recipes/workflows", "Throttled"), 'entities.at(Hooks, "注文")', { fetch });
  await hook.start("/hook");
  await test.clock.advance(60_000);
  assertEquals((await hook.status()).kind, "undone");
  assert(keys[0]);
  assertEquals(keys, [keys[0], keys[0], keys[0]]);
});

recipeTest("the tutorial's stuck.ts survives a cancel and a termination of its order", async ({ run, clock }) => {
  const files = await Promise.all(["stock", "orders", "stuck"].map((name) => blockOf("tutorial", `// ${name}.ts`)));
  const code = edited(files.join(""), {
    'const entities = await Entities.open("data/shop.db");': "",
    "await order.start(3);": `await ask(entities.at(Stocks, "tea")).add({ count: 10 }); $&
      await clock.advance(10_000);
      await order.cancel();
      await order.terminate();`,
  });
  const tea = await run(code, 'ask(entities.at(Stocks, "tea"))', { serveObserver() {}, console: { log() {} } });
  await clock.settle();
  assertEquals(await tea.left(), 7);
});

recipeTest("the remote calculator answers after a throw only if it has a strategy", async ({ run, clock }) => {
  async function addAfterThrow(spawnOptions: string): Promise<number> {
    const options = { clock, transport: new MemoryNetwork({ clock }) };
    await using server = await RemoteServer.bind("127.0.0.1:7000", options);
    await using client = await RemoteClient.connect("127.0.0.1:7000", options);
    const code = edited(await blockOf("actors/remote_actors", "class Calculator"), {
      "this.#value += n": 'if (n < 0) throw new Error("Negative"); $&',
      "new Calculator()": `$&, ${spawnOptions}`,
    });
    const calculator = await run(code, "ask(calculator)", { server, client, protocol, console: { log() {} } });
    await assertRejects(() => calculator.add({ n: -1 }), ActorFailedError);
    await clock.settle();
    const sum = calculator.add({ n: 1 });
    await Promise.allSettled([sum, clock.advance(5_000)]);
    return await sum;
  }
  await assertRejects(() => addAfterThrow("{}"), NoRouteError);
  assertEquals(await addAfterThrow("{ strategy: SupervisorStrategy.resume }"), 6);
});
