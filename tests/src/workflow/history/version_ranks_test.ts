// Which code of a workflow counts as newer in a cluster, as versions are added and removed. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { type Entities, MemoryStore, workflow, type WorkflowContext } from "../../../../src/durable/mod.ts";
import { Versions } from "../../../../src/workflow/history/versions.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { upTo } from "../../durable/workers.ts";

const Checks = workflow("check", async (_: void, { sleep }: WorkflowContext<void>) => {
  for (;;) await sleep(10_000);
});

/** The last name is the current one. A name after a minus has no code. */
function optionsOf(names: string) {
  const [version, ...older] = names.split(" ").reverse();
  const entries = older.map((name) => name.startsWith("-") ? [name.slice(1), undefined] : [name, Checks.code]);
  return { version: version!, older: Object.fromEntries(entries) };
}
const rankOf = (names: string) => new Versions("check", async () => {}, optionsOf(names)).rank;

Deno.test("each successive set of workflow versions ranks as newer than the previous one", () => {
  const histories = [
    ["0", "0 1", "1 2", "3", "3 20270105", "20270105 20270106", "999999999"],
    ["v1", "v1 v2", "-v1 v2 v3", "-v1 -v2 v3 4", "-v1 -v2 -v3 4 5"],
    ["10", "10 10b", "10 10b 11", "10 10b 11 202701051200"],
  ];
  for (const ranks of histories.map((releases) => releases.map(rankOf))) {
    assert(ranks.every((rank, at) => rank > (ranks[at - 1] ?? 0) && rank < 2 ** 31), `${ranks}`);
  }
});

Deno.test("a node's version rank is unchanged by removing numbered versions, or by a rollback that keeps the newer code", () => {
  assertEquals(["0 1 2", "-0 1 2", "1 2", "2", "2 1"].map(rankOf), [3, 3, 3, 3, 3]);
});

for (const releases of [["0 1", "1 2"], ["0 1 2", "2 20270105", "20270105 2"], ["0 1 2", "2"]]) {
  Deno.test(`no workflow is held, and each new replica gets shards, through ${releases.join(" → ")}`, async () => {
    await using nodes = new Nodes(new MemoryStore({ shards: 16, forgets: false }));
    const replicas: Entities[] = [];
    for (const [release, names] of releases.entries()) {
      for (const id of upTo(3).map((n) => `${release}-${n}`)) {
        const entities = await nodes.start(id, (on) => on.host(Checks, optionsOf(names)));
        await nodes.clock.advance(12_000);
        await nodes.run(Promise.all(upTo(16).map((n) => entities.at(Checks, `${id}-${n}`).start())));
        assert(nodes.events.get(id)!.some(({ kind }) => kind === "shard-taken"), `${id} has no shard`);
        if (replicas.push(entities) > 3) await nodes.run(replicas.shift()!.close());
      }
    }
    assertEquals([...nodes.events.values()].flat().filter(({ kind }) => kind === "held"), []);
  });
}

Deno.test("host() warns in a cluster if non-numeric version names may have been removed", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const releases = ["v2 v3", "v2 3", "v1", "0 v1", "-v1 v2 v3", "1 2", "20270105"];
  await nodes.start("a", (entities) => {
    for (const [n, names] of releases.entries()) entities.host(workflow(`kind-${n}`, Checks.code), optionsOf(names));
  });
  const warned = log.records.map(({ code, subject }) => `${code} ${subject}`);
  assertEquals(warned, ["unordered-versions kind-0", "unordered-versions kind-1"]);
});
