import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { isLong } from "../../support/long.ts";
import { needs } from "../../support/permissions.ts";
import { posixTest } from "../../support/posix.ts";
import { Program, runProgram } from "../../support/program.ts";
import { commandOf } from "../pages.ts";

needs("net", "read", "run");

async function startNode(env: Record<string, string> = {}): Promise<Program> {
  return new Program({ env: { PORT: "0", CLUSTER_PORT: "0", ...env } }, ...await commandOf("sharding/main.ts"));
}

async function addressesOf(node: Program): Promise<{ url: string; seed: string }> {
  const [, url, seed] = /serves (\S+) .* (\S+)$/.exec(await node.until("serves"))!;
  return { url: url!, seed: seed! };
}

posixTest("main.ts hands a cart over at Ctrl-C, and refuses a long key", "signals", async () => {
  await using first = await startNode();
  const { url: firstUrl, seed } = await addressesOf(first);
  await (await fetch(`${firstUrl}/carts/ada/tea`, { method: "POST" })).json();
  await using second = await startNode({ NODE_ID: "second", SEEDS: seed });
  const { url } = await addressesOf(second);
  assertEquals((await fetch(url)).status, 204);
  first.signal("SIGINT");
  assertEquals((await first.ended()).code, 0);
  assertEquals(await (await fetch(`${url}/carts/ada`)).json(), { items: ["tea"], node: "second" });
  assertEquals(await (await fetch(`${url}/carts/${"a".repeat(2_000)}`)).json(), { error: "Not found" });
});

posixTest("main.ts ends at SIGTERM while it waits for a quorum", "signals", async () => {
  await using node = await startNode({ QUORUM: "2" });
  await node.until("waits for a quorum");
  node.signal("SIGTERM");
  assertEquals((await node.ended()).code, 0);
});

if (isLong) {
  posixTest("main.ts exits with 1 when it has lost its quorum", "signals", async () => {
    await using first = await startNode({ QUORUM: "2" });
    const SEEDS = (await first.until("waits for a quorum")).split(" ").at(-1)!;
    await using second = await startNode({ QUORUM: "2", SEEDS });
    await second.until("serves");
    first.signal("SIGKILL");
    const { code, stderr } = await second.ended();
    assertStringIncludes(stderr, "has lost its quorum");
    assertEquals(code, 1);
  });

  posixTest("demo.ts loses nothing in its deployment, and one node's carts in its kill", "signals", async () => {
    const { code, stdout, stderr } = await runProgram(...await commandOf("sharding/demo.ts"));
    assertEquals(code, 0, stderr);
    assertMatch(stdout, /Items added: [1-9]\d*\. Items lost: 0\./);
    assertStringIncludes(stdout, "Failed requests: 0. Resets of the offer: 0.");
    assertMatch(stdout, /Carts lost on new-\d: [1-9]\d*\. Carts lost on other nodes: 0\./);
  });
}
