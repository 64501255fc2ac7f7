import { assertEquals } from "@std/assert";
import { SessionCache } from "../../examples/session_cache/cache.ts";
import { command } from "../../examples/session_cache/command.ts";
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
