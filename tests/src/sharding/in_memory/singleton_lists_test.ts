// The warning about hosts that list different keys in `always`. In virtual time.

import { assertEquals, assertMatch } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { Fleet } from "./room_fleet.ts";

test("each host warns once if the hosts list different singletons", async () => {
  using fleet = new Fleet();
  await fleet.host("one", { always: ["a", "b"] });
  await fleet.host("two", { always: ["ab"] });
  await fleet.sim.advance(200_000);
  assertEquals(fleet.logged("singletons-differ").map((message) => message.split(".")[0]).sort(), [
    'The node one hosts "room" with other keys in always',
    'The node two hosts "room" with other keys in always',
  ]);
});

test("a host without singletons warns of a later host that lists some", async () => {
  using fleet = new Fleet();
  await fleet.host("web");
  await fleet.sim.advance(70_000);
  await fleet.host("worker", { always: ["a"] });
  await fleet.sim.advance(125_000);
  const [warning, ...others] = fleet.logged("singletons-differ");
  assertMatch(warning!, /^The node worker hosts "room"/);
  assertEquals(others, []);
});

test("no host warns of a list that differs only in order and duplicates, or of a node that is no host", async () => {
  using fleet = new Fleet();
  await fleet.host("one", { always: ["a", "b"] });
  await fleet.host("two", { always: ["b", "a", "a"] });
  await fleet.join("web");
  await fleet.sim.advance(125_000);
  assertEquals(fleet.logged("singletons-differ"), []);
});

test("no host warns while a rolling deployment changes the list", async () => {
  using fleet = new Fleet();
  const { sim } = fleet;
  const old = await fleet.host("old", { always: ["a", "b"] });
  await sim.advance(30_000);
  await fleet.host("new", { always: ["b", "c"] });
  await sim.advance(50_000);
  await sim.run(old.close());
  await sim.advance(125_000);
  assertEquals({ keys: fleet.keys(), logged: fleet.logged("singletons-differ") }, { keys: ["b", "c"], logged: [] });
});
