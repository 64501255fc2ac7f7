import { assertEquals } from "@std/assert";
import { PRESETS } from "../../../../cluster/membership/config.ts";
import { updatesMax } from "../../../../src/testing/cluster/views.ts";
import { memberOf } from "../../../support/members.ts";

Deno.test({
  name: "updatesMax() allows one update per node, and more for a suspect member's confirmations",
  permissions: "none",
  fn() {
    const [b, c] = [memberOf("b"), memberOf("c")];
    assertEquals(updatesMax([], PRESETS.lan), 1);
    assertEquals(updatesMax([b, { ...c, status: "down" }], PRESETS.lan), 3);
    assertEquals(updatesMax([b, { ...c, status: "suspect" }], PRESETS.lan), 9);
    assertEquals(updatesMax([{ ...c, status: "suspect" }], { ...PRESETS.lan, suspicionMult: 1 }), 6);
  },
});
