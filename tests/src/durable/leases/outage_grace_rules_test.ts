import { assertEquals } from "@std/assert";
import { grantsGrace, leaseStatusOf } from "../../../../src/durable/leases/outage_grace_rules.ts";

Deno.test("A node without a lease gets outage grace only while all peers grant it", { permissions: "none" }, () => {
  const table = [
    [true, [undefined], "leased"],
    [false, [], "spared"],
    [false, [101, 200], "spared"],
    [false, [100, 200], "exposed"],
    [false, [200, undefined], "exposed"],
  ] as const;
  for (const [hasLease, promises, standing] of table) {
    assertEquals(leaseStatusOf({ hasLease, promises }, 100), standing, `${hasLease} ${promises}`);
  }
});

Deno.test("A node grants a peer outage grace only if both have lost the store", { permissions: "none" }, () => {
  const table = [
    ["both lack the store", true, true, Infinity, true],
    ["it has just returned", true, false, 4_999, true],
    ["the asker has had time to return too", true, false, 5_000, false],
    ["only the asker lacks the store", true, false, Infinity, false],
    ["the asker had lost its lease before", false, true, 0, false],
  ] as const;
  for (const [name, honorsRequester, isInOutage, msSinceRecovery, agrees] of table) {
    assertEquals(
      grantsGrace({ honorsRequester, isInOutage, msSinceRecovery }),
      agrees,
      name,
    );
  }
});
