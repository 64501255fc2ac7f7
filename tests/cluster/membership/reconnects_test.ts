import { assert, assertEquals } from "@std/assert";
import { MemberList } from "../../../cluster/membership/member_list.ts";
import { Reconnects } from "../../../cluster/membership/anti_entropy.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { memberOf } from "../../support/members.ts";
import { test } from "../../support/pure.ts";

/** A list in which members are lost at certain times. */
function make(lost: Record<string, number>, ended: string[] = []): { list: MemberList; reconnects: Reconnects } {
  const random = new SeededRandom(3);
  const list = new MemberList(random, 10_000);
  for (const [id, at] of Object.entries(lost)) {
    list.set(memberOf(id));
    list.set(memberOf(id, { status: "down" }), at);
  }
  const hasEnded = ({ id }: { readonly id: string }) => ended.includes(id);
  return { list, reconnects: new Reconnects({ list, random, togetherMs: 10_000, hasEnded }) };
}

/** Members that were lost a minute apart, each alone. */
function alone(count: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`dead-${i}`, i * 60_000]));
}

test("Reconnects.next always includes one of the most recently lost members", () => {
  const { reconnects } = make({ ...alone(1_000), b: 1e9, c: 1e9 + 5_000 });
  for (let round = 0; round < 20; round++) {
    const addrs = reconnects.next([]);
    assert(addrs.includes("b:1") || addrs.includes("c:1"), `round ${round}: ${addrs}`);
    assertEquals(new Set(addrs).size, 4);
  }
});

test("Reconnects.next always includes a member of a group lost together, despite later single failures", () => {
  const { reconnects } = make({ b: 0, c: 5_000, ...alone(50), last: 1e9 });
  for (let round = 0; round < 20; round++) {
    const addrs = reconnects.next([]);
    assert(addrs.includes("last:1") && (addrs.includes("b:1") || addrs.includes("c:1") || addrs.includes("dead-0:1")));
  }
});

test("Reconnects.next always tries a seed, and all others in turn", () => {
  const { reconnects } = make(alone(40));
  const tried = new Set<string>();
  for (let round = 0; round < 20; round++) {
    const addrs = reconnects.next(["seed:1"]);
    assert(addrs.includes("seed:1"));
    for (const addr of addrs) tried.add(addr);
  }
  assertEquals(tried.size, 41);
});

test("Reconnects.next skips reused addresses and members that have left", () => {
  const { list, reconnects } = make({ old: 0, gone: 0 });
  list.set(memberOf("new", { addr: "old:1" }));
  list.set(memberOf("gone", { status: "left" }));
  assertEquals(reconnects.next([]), []);
});

test(
  "Reconnects.next prefers silent members to those whose process is known to have ended",
  () => {
    const ended = Array.from({ length: 100 }, (_, i) => `ended-${i}`);
    const { reconnects } = make({ b: 1_000, ...Object.fromEntries(ended.map((id) => [id, 2_000])) }, ended);
    for (let round = 0; round < 20; round++) assert(reconnects.next([]).includes("b:1"), `round ${round}`);
  },
);
