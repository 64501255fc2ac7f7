// Tells of in-memory actors whose shards are being handed over. In virtual time.

import { assertEquals } from "@std/assert";
import { Actor, type Message, type SendResult } from "../../../../mod.ts";
import { type Entities, entity } from "../../../../src/durable/mod.ts";
import { RELEASED_TELLS_MAX } from "../../../../src/durable/sharding/limits.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "./nodes.ts";

interface Work extends Message {
  readonly type: "work";
  readonly ms: number;
  /** The kind that is told `times` times afterwards. */
  readonly next?: string;
  readonly times?: number;
  /** The `ms` of those tells. */
  readonly nextMs?: number;
  /** Set if the handler does not await its tell, but works on for this long. */
  readonly thenMs?: number;
}

/** Lets the node "a" close while it works. The log has each result with its second, and each kind that "b" runs. */
async function closeDuring(work: readonly (readonly [string, Omit<Work, "type">])[], { isLast = false } = {}) {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const results: [kind: string, result: SendResult, second: number][] = [];
  const moved: string[] = [];
  const sleep = (ms: number) => new Promise<void>((resolve) => void nodes.clock.schedule(ms, resolve));
  let start = 0;
  const host = (entities: Entities, id: string) => {
    class Worker extends Actor<Work> {
      readonly kind: string;
      constructor(kind: string) {
        super();
        this.kind = kind;
      }
      async work({ ms, next, times = 1, nextMs = 0, thenMs }: Work): Promise<void> {
        if (id === "b") moved.push(this.kind);
        if (ms > 0) await sleep(ms);
        for (let n = 0; next !== undefined && n < times; n++) {
          const sent = entities.at(entity<Work>(next), "key").doSend({ type: "work", ms: nextMs })
            .then((result) => results.push([this.kind, result, Math.floor((nodes.clock.now() - start) / 1_000)]));
          await (thenMs === undefined ? sent : sleep(thenMs));
        }
      }
    }
    for (const kind of ["x", "y", "z"]) entities.hostInMemory(entity<Work>(kind), () => new Worker(kind));
  };
  const a = await nodes.start("a", host);
  for (const kind of ["x", "y", "z"]) await nodes.run(a.at(entity<Work>(kind), "key").send({ type: "work", ms: 0 }));
  if (!isLast) await nodes.start("b", host);
  await nodes.clock.advance(100);
  start = nodes.clock.now();
  for (const [kind, fields] of work) a.at(entity<Work>(kind), "key").trySend({ type: "work", ...fields });
  await nodes.run(a.close());
  await nodes.clock.advance(5_000);
  return { results, moved: moved.sort() };
}

Deno.test("a tell to the sender's own moving shard does not wait, and reaches the next owner", async () => {
  assertEquals(await closeDuring([["x", { ms: 100, next: "x" }]]), { results: [["x", "sent", 0]], moved: ["x"] });
});

Deno.test("only the tell that closes a cycle of moving shards is released", async () => {
  const { results, moved } = await closeDuring([
    ["x", { ms: 100, next: "y" }],
    ["y", { ms: 200, next: "z" }],
    ["z", { ms: 1_100, next: "x" }],
    ["z", { ms: 1_000 }],
  ]);
  assertEquals(results, [["z", "sent", 1], ["y", "sent", 2], ["x", "sent", 2]]);
  assertEquals(moved, ["x", "y", "z"]);
});

Deno.test("a tell waits for a chain of moving shards that is no cycle", async () => {
  const work = [["z", { ms: 2_100 }], ["y", { ms: 100, next: "z" }], ["x", { ms: 200, next: "y" }]] as const;
  assertEquals((await closeDuring(work)).results, [["y", "sent", 2], ["x", "sent", 2]]);
});

Deno.test("the tells of an actor that does not await them make no cycle", async () => {
  const report = ["y", { ms: 10, next: "x", thenMs: 90 }] as const;
  const chatty = Array.from({ length: 21 }, () => report);
  const { results } = await closeDuring([...chatty, ["x", { ms: 350, next: "y" }]]);
  assertEquals(results.filter(([kind]) => kind === "x"), [["x", "sent", 2]]);
});

Deno.test("close() waits for released tells while their receiver makes progress", async () => {
  const { moved } = await closeDuring([["x", { ms: 100, next: "x", times: 600, nextMs: 10 }]]);
  assertEquals(moved.length, 600);
});

Deno.test("close() does not wait for released tells whose receiver is stuck", async () => {
  const { moved } = await closeDuring([["x", { ms: 100, next: "x", times: 600, nextMs: 100_000 }]]);
  assertEquals(moved.length, 1);
});

Deno.test("an endless loop of tells to the own moving shard is stopped", async () => {
  const { results } = await closeDuring([["x", { ms: 100, next: "x", times: RELEASED_TELLS_MAX + 1 }]]);
  assertEquals(results.filter(([, , second]) => second === 0).length, RELEASED_TELLS_MAX);
});

Deno.test("the last node releases no tell, because no node would take it", async () => {
  const { results } = await closeDuring([["x", { ms: 100, next: "x", thenMs: 1 }]], { isLast: true });
  assertEquals(results, [["x", "closed", 0]]);
});
