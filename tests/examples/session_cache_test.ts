import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { assertEquals } from "@std/assert";
import type { Session } from "../../examples/session_cache/cache.ts";
import { command } from "../../examples/session_cache/command.ts";
import { DurableCache } from "../../examples/session_cache/durable/cache.ts";
import { Sessions, UserSession } from "../../examples/session_cache/durable/sessions.ts";
import { VirtualSystem } from "../support/virtual.ts";

const sessionOf = (user: string): Session => ({ user, cart: [] });

Deno.test("a session expires after its TTL unless touched or put again", { permissions: "none" }, async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Sessions, () => new UserSession({ session: null }));
  const at = (key: string) => entities.at(Sessions, key);
  for (const key of ["ada", "bob", "cyd"]) await at(key).send({ type: "put", session: sessionOf(key), ttlMs: 1_000 });
  await system.clock.advance(600);
  assertEquals(await at("bob").send({ type: "touch", ttlMs: 1_000 }), true);
  await at("cyd").send({ type: "put", session: sessionOf("new"), ttlMs: 2_000 });
  await system.clock.advance(600);
  assertEquals(await at("ada").send({ type: "get" }), null);
  assertEquals(await at("ada").send({ type: "touch", ttlMs: 1_000 }), false);
  assertEquals(await at("bob").send({ type: "get" }), sessionOf("bob"));
  await system.clock.advance(600);
  assertEquals(await at("bob").send({ type: "get" }), null);
  assertEquals(await at("cyd").send({ type: "get" }), sessionOf("new"));
  assertEquals(await at("cyd").send({ type: "end" }), true);
  assertEquals(await at("cyd").send({ type: "end" }), false);
});

Deno.test("session_cache/: every command is answered with one line", { permissions: "none" }, async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const cache = new DurableCache(entities);
  for (
    const [line, answer] of [
      ["put ada tea", "kept"],
      ["touch ada soon", 'RangeError: TTL_MS must be a number of milliseconds, but is "soon"'],
      [" get  ada", "tea"],
      ["end ada", "ended"],
      ["delete ada", "no session"],
      ["get", "put KEY ITEM [TTL_MS], get KEY, touch KEY [TTL_MS], delete KEY or end KEY"],
    ] as const
  ) assertEquals(await command(cache, line), answer);
});
