// The limit of asks in flight, which open late replies can use up.

import "../../support/dirty_buffers.ts";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ActorSystem, ask, AskTimeoutError, LateReply, MethodActor } from "../../../mod.ts";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ASKS_MAX } from "../../../remote/limits.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { serve } from "../stage.ts";

class Shelf extends MethodActor {
  readonly #takers: LateReply<string>[] = [];
  take(): LateReply<string> {
    const reply = new LateReply<string>();
    this.#takers.push(reply);
    return reply;
  }
  put({ job }: { job: string }): void {
    this.#takers.shift()?.resolve(job);
  }
  hang(): Promise<void> {
    return new Promise(() => {});
  }
}
const Shelves = protocol(Shelf, ["take", "put", "hang"]);
const PATIENT = { timeout: 600_000 };

/** Starts two nodes with the same options, and lets `takers` asks of one wait at the other's shelf. */
async function waitAtShelf(options: { maxAsks?: number }, takers: number) {
  const sim = new Simulation({ seed: 1 });
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, { ...process, ...options });
      if (host === "a") node.register("shelf", new ActorSystem(process).spawn(() => new Shelf()), Shelves);
      await node.join(["a:7000"]);
      return node;
    });
  await start("a");
  const shelf = ask(new ClusterClient(await start("b")).remoteAddr("shelf", Shelves));
  const outcomes: unknown[] = [];
  const note = (outcome: unknown) => outcomes.push(outcome);
  for (let n = 0; n < takers; n++) shelf.take({}, PATIENT).then(note, note);
  await sim.advance(10_000);
  return { sim, shelf, outcomes };
}

test("an ask that the default maxAsks of a node holds back times out with an error that names the limit", async () => {
  const { sim, shelf, outcomes } = await waitAtShelf({}, ASKS_MAX + 1);
  const error = await assertRejects(() => sim.run(shelf.put({ job: "resize" })), AskTimeoutError);
  assertEquals({ outcome: error.outcome, outcomes }, { outcome: "not-delivered", outcomes: [] });
  assertStringIncludes(
    error.message,
    "it was not sent, 2 messages are waiting to be sent. " +
      "The limit of 4096 asks in flight on its connection (maxAsks) held it back.",
  );
});

test("nodes with a raised maxAsks deliver the ask that answers one of more than 4,096 late replies", async () => {
  using log = recordLog();
  const { sim, shelf, outcomes } = await waitAtShelf({ maxAsks: 2 * ASKS_MAX }, ASKS_MAX + 1);
  await sim.run(shelf.put({ job: "resize" }));
  await sim.advance(1_000);
  assertEquals({ outcomes, records: log.records }, { outcomes: ["resize"], records: [] });
});

test("nodes whose maxAsks is a fraction answer every ask of a burst", async () => {
  const { sim, shelf, outcomes } = await waitAtShelf({ maxAsks: 2.5 }, 2);
  await sim.run(Promise.all(Array.from({ length: 20 }, () => shelf.put({ job: "resize" }))));
  assertEquals(outcomes, ["resize", "resize"]);
});

test("new ClusterNode() throws for a maxAsks that is not above zero", () => {
  assertThrows(() => new ClusterNode("a", "a:7000", { maxAsks: 0 }), RangeError, "maxAsks");
});

/** Lets a client send `earlier` asks to an actor that is stuck, and returns the error of one more ask. */
async function timeOutBehind(earlier: number, maxAsks: number, capacity: number) {
  const { sim, client } = await serve(() => new Shelf(), Shelves, { connect: { maxAsks }, spawn: { capacity } });
  const shelf = ask(client.remoteAddr("main", Shelves));
  const failures: unknown[] = [];
  for (let n = 0; n < earlier; n++) shelf.hang({}, PATIENT).catch((error) => failures.push(error));
  await sim.advance(1_000);
  const { outcome, message } = await assertRejects(() => sim.run(shelf.hang()), AskTimeoutError);
  return { outcome, namesLimit: message.includes("maxAsks") };
}

test("the error of a client's ask names maxAsks if that limit has held it back", async () => {
  assertEquals(await timeOutBehind(3, 3, 100), { outcome: "not-delivered", namesLimit: true });
});

test("the error of an ask does not name maxAsks if the ask was sent as the last within the limit", async () => {
  const { sim, client } = await serve(() => new Shelf(), Shelves, { connect: { maxAsks: 1 } });
  const shelf = ask(client.remoteAddr("main", Shelves));
  await sim.run(shelf.put({ job: "resize" }));
  const timedOut = assertRejects(() => shelf.take({}, { timeout: 100 }), AskTimeoutError);
  // This ask takes the free place as soon as the first one times out.
  const next = assertRejects(() => shelf.take(), AskTimeoutError);
  const [error] = await sim.run(Promise.all([timedOut, next]));
  assertEquals(
    { outcome: error.outcome, namesLimit: error.message.includes("maxAsks") },
    { outcome: "unknown", namesLimit: false },
  );
});

test("the error of an ask does not name maxAsks if the ask has waited for room in a mailbox", async () => {
  assertEquals(await timeOutBehind(500, ASKS_MAX, 1), { outcome: "not-delivered", namesLimit: false });
});

test("the error of an ask does not name maxAsks if the ask has waited for a connection", async () => {
  const { sim, client } = await serve(() => new Shelf(), Shelves, { connect: { maxAsks: 1 } });
  sim.crash("server");
  await sim.until(() => !client.isConnected);
  const asked = () => sim.run(ask(client.remoteAddr("main", Shelves)).take({}, { timeout: 100 }));
  const error = await assertRejects(asked, AskTimeoutError);
  assertEquals(error.message.includes("maxAsks"), false);
});

test("the error of an ask does not name maxAsks if a higher limit would not have let it pass", async () => {
  const { sim, client, server, system } = await serve(() => new Shelf(), Shelves, {
    connect: { maxAsks: 1 },
    spawn: { capacity: 1 },
  });
  server.register("other", system.spawn(() => new Shelf()), Shelves);
  const failures: unknown[] = [];
  ask(client.remoteAddr("other", Shelves)).take({}, PATIENT).catch((error) => failures.push(error));
  const stuck = client.remoteAddr("main", Shelves);
  for (let n = 0; n < 500; n++) stuck.doSend({ type: "hang" });
  const error = await assertRejects(() => sim.run(ask(stuck).hang()), AskTimeoutError);
  assertEquals(error.message.includes("maxAsks"), false);
});
