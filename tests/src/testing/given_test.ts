import { assertEquals, assertThrows } from "@std/assert";
import { Rejection } from "../../../mod.ts";
import { given } from "../../../src/testing/spi.ts";
import { add, KeptAccount, PlainAccount } from "../durable/accounts.ts";

Deno.test({
  name: "given(events).when(message) returns the reply, events, state and effects",
  permissions: "none",
  fn() {
    const account = given(new KeptAccount(), { type: "added", n: 5 }, { type: "added", n: 2 });
    const paid = account.when({ type: "pay", to: "bob", n: 3 }, { key: "ada" });
    assertEquals([paid.reply, paid.events, paid.state.total], [4, [{ type: "added", n: -3 }], 4]);
    assertEquals(paid.tells, [{ kind: "kept", key: "bob", message: { type: "add", n: 3 } }]);
    const later = account.when({ type: "later", ms: 50, n: 1 }, { now: 1_000 });
    assertEquals(later.timers, [{ ms: 50, message: { type: "add", n: 1 } }]);
    assertEquals(account.when({ type: "close", to: "bob" }).isDeleted, true);
  },
});

Deno.test({
  name: "given() rolls the state back when the handler throws",
  permissions: "none",
  fn() {
    for (const account of [given(new KeptAccount()), given(new PlainAccount())]) {
      assertEquals(account.when(add(1)).reply, 1);
      assertThrows(() => account.when(add(13)), Rejection, "Bad luck");
      assertThrows(() => account.when({ type: "toString" } as never), TypeError, "no method");
      assertEquals(account.when({ type: "list" }).reply, [1]);
    }
  },
});
