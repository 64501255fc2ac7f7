// The service through its API, in virtual time: without sockets, a database or waiting.

import { ActorSystem, setLogger } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { assertEquals } from "@std/assert";
import { api } from "./api.ts";
import { health } from "./lifecycle.ts";
import { hostWallets } from "./wallets.ts";

const HOUR_MS = 3_600_000;

/** Sends a request such as `"GET /wallets/ada"`, and gives the status and the body of the response. */
type Client = (line: string, body?: unknown) => Promise<[number, unknown]>;

/** Starts the service on the host "one", where Ada has 1,000 cents and Bob none. With seeds, hosts form a cluster. */
async function setUp(seeds?: string[]) {
  const sim = new Simulation({ seed: 1 });
  const database = new MemoryStore();

  async function start(host: string): Promise<Client> {
    const handle = await sim.start(host, async (process) => {
      const node = seeds && new ClusterNode(host, process.addr, process);
      await node?.join(seeds!);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(database), node });
      hostWallets(entities);
      const wallets = api(entities);
      return (request: Request) => request.url.endsWith("/health") ? health(entities) : wallets(request);
    });
    return async (line, body) => {
      const [method, path] = line.split(" ") as [string, string];
      const response = await sim.run(
        handle(new Request(`http://${host}${path}`, { method, body: JSON.stringify(body) })),
      );
      return [response.status, response.body && await response.json()];
    };
  }

  const one = await start("one");
  await one("PUT /wallets/ada");
  await one("PUT /wallets/bob");
  await one("PUT /wallets/ada/deposits/first", { cents: 1_000 });
  return { sim, start, one };
}

/** Hides Cinema's log in a test that causes failures on purpose. */
function muteLog(): Disposable {
  setLogger(() => {});
  return { [Symbol.dispose]: () => setLogger(undefined) };
}

Deno.test("a deposit that is sent again counts once, also after a crash", async () => {
  const { sim, start, one } = await setUp();
  assertEquals(await one("PUT /wallets/ada/deposits/gift", { cents: 50 }), [200, { cents: 1_050 }]);
  sim.crash("one");
  const restarted = await start("one");
  await restarted("PUT /wallets/ada/deposits/gift", { cents: 50 });
  assertEquals(await restarted("GET /wallets/ada"), [200, { cents: 1_050 }]);
});

Deno.test("a transfer with a delay is made when its time has come", async () => {
  const { sim, one } = await setUp();
  await one("PUT /transfers/rent", { from: "ada", to: "bob", cents: 300, delayMs: HOUR_MS });
  await sim.advance(HOUR_MS - 1_000);
  assertEquals(await one("GET /transfers/rent"), [200, { status: "running" }]);
  await sim.advance(2_000);
  assertEquals(await one("GET /transfers/rent"), [200, { status: "done" }]);
  assertEquals(await one("GET /wallets/bob"), [200, { cents: 300 }]);
});

Deno.test("a transfer may be sent again, but its id cannot be used for a different one", async () => {
  const { sim, one } = await setUp();
  const rent = { from: "ada", to: "bob", cents: 300 };
  assertEquals(await one("PUT /transfers/rent", rent), [202, { isNew: true }]);
  await sim.advance(48 * HOUR_MS);
  assertEquals((await one("PUT /transfers/rent", { ...rent, cents: 450 }))[0], 409);
  assertEquals(await one("PUT /transfers/rent", rent), [202, { isNew: false }]);
  assertEquals(await one("GET /wallets/bob"), [200, { cents: 300 }]);
});

Deno.test("a transfer that is refused leaves the money with its sender", async () => {
  using _muted = muteLog();
  const { sim, one } = await setUp();
  await one("PUT /transfers/typo", { from: "ada", to: "bbo", cents: 300 });
  await one("PUT /transfers/yacht", { from: "ada", to: "bob", cents: 1_001 });
  await sim.advance(1_000);
  assertEquals(await one("GET /transfers/typo"), [200, { status: "undone", reason: "There is no such wallet" }]);
  assertEquals(await one("GET /transfers/yacht"), [200, { status: "undone", reason: "There is not enough money" }]);
  assertEquals(await one("GET /wallets/ada"), [200, { cents: 1_000 }]);
});

Deno.test("when a node dies, the other one finishes its transfers", async () => {
  const { sim, start, one } = await setUp(["one:7000"]);
  const two = await start("two");
  for (let n = 0; n < 10; n++) await one(`PUT /transfers/${n}`, { from: "ada", to: "bob", cents: 10, delayMs: 5_000 });
  sim.crash("one");
  await sim.advance(30_000);
  assertEquals(await two("GET /wallets/ada"), [200, { cents: 900 }]);
  assertEquals(await two("GET /wallets/bob"), [200, { cents: 100 }]);
});

Deno.test("while the database is down, clients are told to send again, and the health check fails", async () => {
  using _muted = muteLog();
  const { sim, one } = await setUp(["one:7000"]);
  assertEquals(await one("GET /health"), [204, null]);
  const outage = sim.partition(["one"], ["store"]);
  assertEquals(await one("GET /health"), [503, null]);
  assertEquals((await one("PUT /wallets/bob/deposits/gift", { cents: 50 }))[0], 503);
  outage.heal();
  await sim.advance(15_000);
  assertEquals(await one("GET /health"), [204, null]);
  assertEquals(await one("PUT /wallets/bob/deposits/gift", { cents: 50 }), [200, { cents: 50 }]);
});

Deno.test("a wrong request is refused, and changes nothing", async () => {
  const { one } = await setUp();
  const wrong: [status: number, line: string, body?: unknown][] = [
    [400, "PUT /wallets/ada/deposits/a"],
    [400, "PUT /wallets/ada/deposits/b", null],
    [400, "PUT /wallets/ada/deposits/c", { cents: -5 }],
    [400, "PUT /wallets/ada/deposits/d", { cents: "5" }],
    [400, "PUT /transfers/a", { from: "ada", cents: 5 }],
    [400, "PUT /transfers/a", { from: "ada", to: "bob", cents: 5, delay_ms: HOUR_MS }],
    [400, "GET /wallets/a%20b"],
    [404, "GET /wallets/eve"],
    [404, "GET /transfers/a"],
    [405, "DELETE /wallets/ada"],
    [413, "PUT /wallets/ada/deposits/e", { cents: 5, note: "x".repeat(5_000) }],
  ];
  for (const [status, line, body] of wrong) assertEquals((await one(line, body))[0], status, line);
  assertEquals(await one("GET /wallets/ada"), [200, { cents: 1_000 }]);
});
