import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { assertEquals } from "@std/assert";
import { type Session, Sessions, UserSession } from "../../examples/session_cache/sessions.ts";
import { VirtualSystem } from "../support/virtual.ts";

const sessionOf = (user: string): Session => ({ user, cart: [] });

Deno.test("a session ends with its time, unless it is touched or put again", { permissions: "none" }, async () => {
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
