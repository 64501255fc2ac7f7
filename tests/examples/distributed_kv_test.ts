import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { MemoryNetwork } from "@cinema/cinema/remote";
import { assertEquals, assertMatch } from "@std/assert";
import { readCommandLine, USAGE } from "../../examples/distributed_kv/command_line.ts";
import { HELP, Shell } from "../../examples/distributed_kv/shell.ts";
import { DurableKeyValues } from "../../examples/distributed_kv/durable/key_values.ts";
import { Keeper } from "../../examples/distributed_kv/memory/keeper.ts";
import { MemoryKeyValues } from "../../examples/distributed_kv/memory/key_values.ts";
import { freePort } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { posixTest } from "../support/posix.ts";
import { needs } from "../support/permissions.ts";
import { Program, runProgram } from "../support/program.ts";

needs("net", "run");

const MAIN = "examples/distributed_kv/main.ts";

for (const where of ["in memory", "in a database"]) {
  Deno.test(`distributed_kv/ ${where}: every command says what it did`, { permissions: "none" }, async () => {
    await using system = new ActorSystem();
    await using node = new ClusterNode("node-1", "node-1:7001", { transport: new MemoryNetwork() });
    await node.join([]);
    await using entities = await Entities.open(system, { store: new MemoryStore(), node });
    const isInMemory = where === "in memory";
    if (isInMemory) new Keeper(system, node).start();
    const shell = new Shell(node, isInMemory ? new MemoryKeyValues(node) : new DurableKeyValues(entities));
    for (
      const [line, text] of [
        ["set greeting Hello, world", "greeting = Hello, world"],
        ["get greeting", "Hello, world"],
        ["set great 1", "great = 1"],
        ["keys", "great\ngreeting"],
        ["keys greeti", "greeting"],
        ["delete greeting", "Deleted greeting"],
        ["delete greeting", "There is no greeting"],
        ["get greeting", "There is no greeting"],
        ["SET Tea Earl Grey", "Tea = Earl Grey"],
        ["Get Tea", "Earl Grey"],
        ["GET tea", "There is no tea"],
        ["DEL Tea", "Deleted Tea"],
        [`set long ${"x".repeat(800)}`, `long = ${"x".repeat(493)}… (807 characters)`],
        ["get long", "x".repeat(800)],
        ["set long a\u2028b", "long = a\\u2028b"],
        ["del long", "Deleted long"],
        ["Fetch", "Unknown command: Fetch. Type help"],
        ["set greeting", "Type: set <key> <value>"],
        ["get", "Type: get <key>"],
        ["fetch", "Unknown command: fetch. Type help"],
        ["members", "node-1  node-1:7001  up"],
        ["actors", isInMemory ? "kv-store  Store  node-1" : "value/great  Value  durable"],
        ["keys x", "There are none"],
        ["help", HELP],
        ["", ""],
      ] as const
    ) assertEquals(await shell.run(line), { text }, line);
    for (const line of ["leave", "LEAVE", "exit"]) {
      assertEquals(await shell.run(line), { text: "Leaving", ends: "leave" });
    }
    assertEquals(await shell.run("Quit"), { text: "Ending without a goodbye", ends: "quit" });
  });
}

Deno.test("distributed_kv/main.ts: when the node of the store is killed, the next takes over and says so", async () => {
  await using first = new Program("--allow-net", MAIN, "node-1", "--port", "0");
  const [seed] = /[\d.]+:\d+/.exec(await first.until("listening on"))!;
  await using second = new Program("--allow-net", MAIN, "node-2", seed, "--port", "0");
  await second.until("ready");
  await second.type("set tea green");
  await second.until("tea = green");
  first.signal("SIGKILL");
  await second.until("this node has taken over, with an empty one");
  await second.type("get tea");
  await second.until("There is no tea");
});

posixTest("distributed_kv/main.ts: the third node takes over when the first two go together", "SIGSTOP", async () => {
  await using first = new Program("--allow-net", MAIN, "node-1", "--port", "0");
  const [seed] = /[\d.]+:\d+/.exec(await first.until("listening on"))!;
  await using second = new Program("--allow-net", MAIN, "node-2", seed, "--port", "0");
  await second.until("ready");
  await using third = new Program("--allow-net", MAIN, "node-3", seed, "--port", "0");
  await third.until("ready");
  second.signal("SIGSTOP");
  first.signal("SIGINT");
  await third.until("no longer on node-1");
  second.signal("SIGKILL");
  await until(() => third.lines.some((line) => /node-2 .* is down/.test(line)));
  await third.type("set tea green\nleave");
  await third.until("tea = green");
});

for (const host of ["127.0.0.1", "localhost"]) {
  Deno.test(`distributed_kv/main.ts: nodes that all have the same seeds on ${host} have a store`, async () => {
    const ports = [`${freePort()}`, `${freePort()}`] as const;
    const seeds = ports.map((port) => `${host}:${port}`);
    await using first = new Program("--allow-net", MAIN, "node-1", ...seeds, "--port", ports[0]);
    await using _second = new Program("--allow-net", MAIN, "node-2", ...seeds, "--port", ports[1]);
    await first.type("set tea green\nleave");
    await first.until("tea = green");
  });
}

Deno.test("distributed_kv/main.ts: a node whose seed is another name of itself has a store", async () => {
  const port = `${freePort()}`;
  await using node = new Program("--allow-net", MAIN, "node-1", `localhost:${port}`, "--port", port);
  await node.type("set tea green\nleave");
  await node.until("tea = green");
});

Deno.test("distributed_kv/main.ts reports a port in use or a malformed seed in one line", async () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = taken.addr;
  for (const args of [[`${port}`], ["0", `http://127.0.0.1:${port}`], ["0", "127.0.0.1:0"]]) {
    const { code, stderr } = await runProgram("--allow-net", MAIN, "node-1", "--port", ...args);
    assertMatch(stderr, /^Cannot .*\n$/);
    assertEquals(code, args.length === 1 ? 1 : 2);
  }
});

Deno.test("distributed_kv/main.ts shows how to use it, and says what is wrong with its arguments", async () => {
  assertEquals(await runProgram("--allow-net", MAIN, "--help"), { code: 0, stdout: `${USAGE}\n`, stderr: "" });
  const { code, stderr } = await runProgram("--allow-net", MAIN, "node-1", "--prot", "1");
  assertEquals(
    [code, stderr.startsWith("Unknown option '--prot'"), stderr.endsWith(`\n\n${USAGE}\n`)],
    [2, true, true],
  );
});

Deno.test({
  name: "distributed_kv/ reads its command line",
  permissions: "none",
  fn() {
    const database = "postgres://me:secret@localhost/kv";
    const at = ["--database", database];
    const place = { hostname: "127.0.0.1", port: 7_002 };
    const run = { kind: "run", id: "node-2", seeds: [], ...place, key: undefined, database } as const;
    const seed = "127.0.0.1:7001";
    assertEquals(readCommandLine(["node-2"]), { ...run, database: undefined });
    assertEquals(readCommandLine(["node-2", ...at]), run);
    assertEquals(readCommandLine(["node-2", seed, ...at]), { ...run, seeds: [seed] });
    assertEquals(readCommandLine(["--port", "0", "node-2", "--hostname", "::1", ...at]), {
      ...{ ...run, port: 0, hostname: "::1" },
    });
    for (
      const [args, problem] of [
        [[], "Missing the name of this node"],
        [["node-1", "nowhere"], "Not an address: nowhere. It must be like 127.0.0.1:7001"],
        [["alice"], 'Missing --port: the id "alice" does not end with a number'],
        [["node-1", "--port", "99999"], "Not a port: 99999. It must be 0 to 65535"],
        [["node-1", "--key"], "Option '--key <value>' argument missing"],
        [["node-1", "--key", "short"], "The key is too short: it must have at least 32 characters"],
        [["node-1", "--hostname", "::"], "Other nodes cannot connect to ::: give the address of this computer"],
        [["node-1", "--database", "kv.db"], "Not a database: it must be like postgres://me:secret@localhost/kv"],
        [["node-1", "127.0.0.1:99999"], "Not an address: 127.0.0.1:99999. It must be like 127.0.0.1:7001"],
      ] as const
    ) assertEquals(readCommandLine(args), { kind: "wrong", problem });
  },
});
