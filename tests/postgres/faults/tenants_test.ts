// The example of several databases, with two replicas on two real servers.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { delay } from "@std/async";
import { whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { commandOf } from "../../examples/pages.ts";
import { Program, runProgram } from "../../support/program.ts";
import { retried } from "./retried.ts";

const ignore = whyNoServer() !== undefined;

/** A process of the example, started with the command of its page. */
class Service implements AsyncDisposable {
  readonly program: Program;
  url = "";

  private constructor(program: Program) {
    this.program = program;
  }

  static async start(stores: Record<string, string>, ...awaited: string[]): Promise<Service> {
    const command = (await commandOf("tenants/main.ts")).filter((arg) => !arg.includes("=$"));
    const named = Object.entries(stores).map(([name, url]) => `${name}=${url}`);
    const service = new Service(new Program({ env: { PORT: "0" } }, ...command, ...named));
    service.url = JSON.parse(await service.program.until('"listening"')).url;
    for (const store of awaited) await service.logs(store, "open");
    return service;
  }

  hasLogged(store: string, kind: string): boolean {
    return this.program.lines.some((line) => line.startsWith(`{"store":"${store}","kind":"${kind}"`));
  }

  async logs(store: string, kind: string): Promise<void> {
    if (!this.hasLogged(store, kind)) await this.program.until(`{"store":"${store}","kind":"${kind}"`);
  }

  async call(tenant: string, method: string, path: string, body: object): Promise<{ status: number; text: string }> {
    const headers = { "authorization": `Bearer ${tenant}`, "content-type": "application/json" };
    const response = await fetch(`${this.url}/api/${path}`, { method, headers, body: JSON.stringify(body) });
    return { status: response.status, text: await response.text() };
  }

  /** Starts a payment of one cent, and says whether that was confirmed. */
  async pay(from: string, to: string, id: string = crypto.randomUUID()): Promise<boolean> {
    return (await this.call(from, "PUT", `${from}/payment/${from}%2F${id}`, { to, cents: 1 })).status < 300;
  }

  async balanceOf(tenant: string): Promise<number> {
    const { status, text } = await this.call(tenant, "POST", `${tenant}/account/${tenant}`, { type: "balance" });
    assertEquals(status, 200, text);
    return JSON.parse(text).reply;
  }

  async metricsOf(store: string): Promise<string> {
    return await (await fetch(`${this.url}/ops/${store}/metrics`)).text();
  }

  async stop(): Promise<void> {
    this.program.signal("SIGTERM");
    const { code, stderr } = await this.program.ended();
    assertEquals(code, 0, stderr);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.program[Symbol.asyncDispose]();
  }
}

/** Waits for the balances. Steps that have failed for a while are retried only after a long back-off. */
async function assertBalances(service: Service, expected: Record<string, number>): Promise<void> {
  const check = async () => {
    const found = await Promise.all(Object.keys(expected).map(async (name) => [name, await service.balanceOf(name)]));
    assertEquals(Object.fromEntries(found), expected);
  };
  await retried(check, 600);
}

Deno.test("When one of two servers is killed, the other's tenants see no failure, and nothing is lost", {
  ignore,
}, async () => {
  await using east = await PostgresServer.start();
  await using west = await PostgresServer.start();
  const stores = { east: east.url, west: west.url };
  await using first = await Service.start(stores, "east", "west");
  await using second = await Service.start(stores, "east", "west");

  const balances = { ada: 0, bob: 0, cyd: 0, dee: 0 };
  const failed = { ada: 0, bob: 0, cyd: 0, dee: 0 };
  let isPaying = true;
  const pairs = [["ada", "bob"], ["ada", "cyd"], ["cyd", "dee"], ["bob", "ada"], ["dee", "bob"]] as const;
  const paying = Promise.all(pairs.map(async ([from, to], at) => {
    const service = at % 2 === 0 ? first : second;
    while (isPaying) {
      const id = crypto.randomUUID();
      while (!await service.pay(from, to, id)) failed[from]++;
      balances[from]--;
      balances[to]++;
      await delay(50);
    }
  }));

  try {
    await retried(async () => assert(await first.balanceOf("dee") !== 0 && balances.ada < -5));
    await west.stop("crash");
    await Promise.all([first.logs("west", "store-silent"), second.logs("west", "store-silent")]);
    // Beyond the lease, after which the replicas give the shards of that store up.
    await delay(12_000);
    // Payments that wait for the other store hold up none that stay in this one.
    const before = await first.balanceOf("ada");
    await retried(async () => assert(await second.balanceOf("ada") < before - 5));
    await west.run();
    await Promise.all([first.logs("west", "store-answers"), second.logs("west", "store-answers")]);
  } finally {
    isPaying = false;
  }
  await paying;

  assertEquals([failed.ada, failed.cyd], [0, 0]);
  await assertBalances(first, balances);
  for (const service of [first, second]) {
    assert(!service.hasLogged("east", "store-silent") && !service.hasLogged("west", "changes-lost"));
    assertMatch(await service.metricsOf("west"), /troubles_total\{event="store-silent"\} [1-9]/);
    assertMatch(await service.metricsOf("east"), /troubles_total\{event="store-silent"\} 0/);
  }
  const accounts = "select string_agg(stream, ' ' order by stream) from cinema.state where stream like 'account/%'";
  assertEquals(
    [await east.value(accounts), await west.value(accounts)],
    ["account/ada account/cyd", "account/bob account/dee"],
  );
  await Promise.all([first.stop(), second.stop()]);
});

Deno.test(
  "The service starts and closes while one server is down, and refuses another store's URL",
  { ignore },
  async () => {
    await using east = await PostgresServer.start();
    await using west = await PostgresServer.start();
    await west.stop();
    await using service = await Service.start({ east: east.url, west: west.url }, "east");
    assertEquals([await service.pay("ada", "bob"), await service.pay("bob", "ada")], [true, false]);
    await west.run();
    await service.logs("west", "open");
    await assertBalances(service, { ada: -1, bob: 1 });
    // The path of another store's tenant leads to a gateway that does not know this one.
    assertEquals((await service.call("ada", "POST", "bob/account/ada", { type: "balance" })).status, 401);

    await west.stop("crash");
    await service.stop();
    assertEquals(await east.value("select count(*)::int from cinema.node"), 0);

    await using misled = await Service.start({ west: east.url });
    assertMatch((await misled.program.ended()).stderr, /the store "west": its URL leads to the store "east"/);
  },
);

Deno.test("A store in a schema moves to another server with its unfinished payments", { ignore }, async () => {
  await using east = await PostgresServer.start();
  await using west = await PostgresServer.start();
  const [from, to] = [`${east.url}?schema=acme`, `${west.url}?schema=acme`];
  {
    await using service = await Service.start({ west: from }, "west");
    assert(await service.pay("bob", "ada"));
    await assertBalances(service, { bob: -1 });
    await service.stop();
  }
  {
    await using service = await Service.start({ east: east.url }, "east");
    assertEquals([await service.pay("cyd", "dee"), await service.pay("bob", "ada")], [true, false]);
    const file = `${east.folder}/acme.jsonl.gz`;
    for (const args of [["backup", file, "--db", from], ["restore", file, "--db", to]]) {
      const { code, stderr } = await runProgram("--allow-all", "src/cli/main.ts", ...args);
      assertEquals(code, 0, stderr);
    }
    await service.stop();
  }
  await using service = await Service.start({ east: east.url, west: to }, "east", "west");
  await east.value("drop schema acme cascade");
  await assertBalances(service, { ada: 1, bob: -1, cyd: -1, dee: 1 });
});
