import { assertEquals, assertMatch } from "@std/assert";
import { SessionCache } from "../../examples/session_cache/cache.ts";
import { command } from "../../examples/session_cache/command.ts";
import { longTest } from "../support/long.ts";
import { needs } from "../support/permissions.ts";

needs("net");

Deno.test("session_cache/: every command is answered with one line", async () => {
  await using cache = new SessionCache("node-1", "127.0.0.1:0", { secret: undefined, sessionsMax: 3 });
  await cache.join([]);
  for (
    const [line, answer] of [
      ["put ada tea", "kept by node-1"],
      ["touch ada soon", 'RangeError: TTL_MS must be a number of milliseconds, but is "soon"'],
      [" get  ada", "tea from node-1"],
      ["delete ada", "deleted"],
      ["delete ada", "no session"],
      ["help", "put KEY ITEM [TTL_MS], get KEY, touch KEY [TTL_MS] or delete KEY"],
    ] as const
  ) assertEquals(await command(cache, line), answer);
});

/** Puts sessions on one node, lets a second one join and the first one leave, and counts the sessions that are left. */
async function survivorsOf(count: number, itemChars: number): Promise<number> {
  const options = { secret: undefined, sessionsMax: count };
  const one = new SessionCache("one", "127.0.0.1:0", options);
  await using two = new SessionCache("two", "127.0.0.1:0", options);
  const keys = Array.from({ length: count }, (_, n) => `user-${n}`);
  await one.join([]);
  for (const key of keys) await one.put(key, { user: key, cart: ["x".repeat(itemChars)] }, 3_600_000);
  await two.join([one.addr]);
  await one.settled(2);
  await one.leave();
  await two.settled(1);
  let found = 0;
  for (const key of keys) if (await two.delete(key)) found++;
  return found;
}

longTest("session_cache/: a join and a leave lose none of many sessions", async () => {
  assertEquals(await survivorsOf(24_000, 3), 24_000);
});

longTest("session_cache/: a join and a leave lose no large session", async () => {
  assertEquals(await survivorsOf(400, 500_000), 400);
});

longTest("session_cache/: a session that cannot move is logged", async () => {
  const warnings: string[] = [];
  using stack = new DisposableStack();
  stack.adopt(console.warn, (warn) => console.warn = warn);
  console.warn = (text) => warnings.push(text);
  assertEquals(await survivorsOf(1, 17_000_000), 0);
  assertMatch(warnings.join("\n"), /^Cannot move 1 sessions: \w/m);
});
