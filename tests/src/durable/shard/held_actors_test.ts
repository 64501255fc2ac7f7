import { assertEquals } from "@std/assert";
import { HeldActors } from "../../../../src/durable/shard/held_actors.ts";
import { HELD_ACTORS_MAX } from "../../../../src/durable/limits.ts";
import { test } from "../../../support/pure.ts";

test("HeldActors counts the failed loads of an actor, and forgets them when the actor loads", () => {
  const held = new HeldActors();
  held.recordLoad("cart/a", "first");
  held.recordLoad("cart/a", "second");
  held.recordLoad("cart/b", "first");
  held.recordLoad("cart/b");
  assertEquals(Object.fromEntries(held), { "cart/a": { tries: 2, error: "second" } });
});

test("HeldActors drops the actor with the oldest failure when it is full", () => {
  const held = new HeldActors();
  for (let n = 0; n < HELD_ACTORS_MAX; n++) held.recordLoad(`cart/${n}`, "broken");
  held.recordLoad("cart/0", "broken again");
  held.recordLoad("cart/new", "broken");
  const ids = new Map(held);
  assertEquals(
    { size: held.size, hasRenewed: ids.has("cart/0"), hasOldest: ids.has("cart/1") },
    { size: HELD_ACTORS_MAX, hasRenewed: true, hasOldest: false },
  );
});
