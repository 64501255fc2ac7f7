import { getEventListeners } from "node:events";
import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { CinemaError, SupervisorStrategy, whenStarted } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { act } from "../../../support/scripted.ts";
import { escalateAfter, fail, FAILURE, type Job, type Plan, TreeStage } from "./stage.ts";

/** An actor whose start ends only when it is stopped. */
const STUCK: Plan = { started: (ctx) => ctx.sleep(1e9) };

test("whenStarted() starts a nested tree in order, through a restart and a step that stops itself", async () => {
  await using stage = new TreeStage();
  const db: Plan = {
    strategy: escalateAfter(3, 1_000),
    started: (ctx) => ctx.restarts === 0 ? fail() : ctx.sleep(100),
  };
  const storage: Plan = { started: stage.inOrder({ db, cache: {} }) };
  const migration: Plan = { started: (ctx) => ctx.sleep(90_000).then(() => ctx.stop()) };
  const app = stage.add("app", { started: stage.inOrder({ storage, migration, web: {} }) });
  assertEquals(await stage.settle(whenStarted(app).then((addr) => addr === app)), { value: true, ms: 91_100 });
  assertEquals(
    (await stage.after(0)).replace(" migration-", ""),
    "app? storage? db? db- db? db+ cache? cache+ storage+ migration? migration+ web? web+ app+",
  );
  await stage.system.shutdown();
  assertEquals(await stage.after(0), "web- cache- db- storage- app-");
});

test("whenStarted() resolves immediately for a running actor, and waits for the next instance after a failure", async () => {
  await using stage = new TreeStage();
  const db = stage.add("db", { strategy: escalateAfter(1, 300), stopped: () => stage.wait(10) });
  await stage.after(0);
  assertEquals((await stage.settle(whenStarted(db))).ms, 0);
  await assertRejects(() => db.send(act(fail)));
  assertEquals((await stage.settle(whenStarted(db))).ms, 310);
});

test("whenStarted() rejects with the failure as its cause when the actor gives up, and afterwards", async () => {
  await using stage = new TreeStage();
  const db = stage.add("db", { strategy: escalateAfter(2, 100), started: fail });
  const { error, ms } = await stage.settle(whenStarted(db));
  assertEquals({ cause: error?.cause, ms }, { cause: FAILURE, ms: 200 });
  await assertRejects(() => whenStarted(db), CinemaError, "start of /db: it has ended (restart-limit)");
});

test("whenStarted() rejects if a shutdown overtakes the start", async () => {
  await using stage = new TreeStage();
  const wait = whenStarted(stage.add("db", { started: () => stage.wait(100) }));
  await stage.after(10);
  const { error } = await stage.settle(Promise.all([wait, stage.system.shutdown({ drain: false })]));
  assertEquals(error?.message, "Cannot wait for the start of /db: it has ended (shutdown)");
});

test("whenStarted() rejects at its timeout, and the actor continues to start", async () => {
  await using stage = new TreeStage();
  const db = stage.add("db", { started: (ctx) => ctx.sleep(900) });
  const { error, ms } = await stage.settle(whenStarted(db, { timeout: 100 }));
  assertEquals(error?.message, "Cannot wait for the start of /db: it has not started within 100 ms");
  assertEquals({ ms, log: await stage.after(0) }, { ms: 100, log: "db? db+" });
});

test("whenStarted() rejects with the reason of a signal that aborts or has aborted", async () => {
  await using stage = new TreeStage();
  const db = stage.add("db", STUCK);
  const controller = new AbortController();
  const { signal } = controller;
  stage.clock.schedule(50, () => controller.abort(FAILURE));
  assertEquals(await stage.settle(whenStarted(db, { signal })), { error: FAILURE, ms: 50 });
  assertEquals(await stage.settle(whenStarted(db, { signal })), { error: FAILURE, ms: 0 });
  assert(db.isAlive);
});

test("whenStarted() leaves no timer and no listener", async () => {
  await using stage = new TreeStage();
  const { signal } = new AbortController();
  await whenStarted(stage.add("db", {}), { signal, timeout: 60_000 });
  await stage.clock.runUntilIdle();
  assertLess(stage.clock.now(), 60_000);
  assertEquals(getEventListeners(signal, "abort"), []);
});

test("an actor stops immediately and quietly while it waits for its child, or with ctx.signal for another", async () => {
  await using stage = new TreeStage();
  const db = stage.add("db", STUCK);
  stage.add("client", { started: ({ signal }) => whenStarted(db, { signal }) });
  stage.add("parent", { started: stage.inOrder({ child: STUCK }) });
  await stage.after(10);
  const { ms } = await stage.settle(stage.system.shutdown({ drain: false }));
  assertEquals({ ms, reported: stage.reported }, { ms: 0, reported: [] });
});

test("a parent that waits for a child fails immediately when an older child escalates", async () => {
  await using stage = new TreeStage();
  const app = stage.add("app", { started: stage.inOrder({ db: { strategy: escalateAfter(0) }, cache: STUCK }) });
  await stage.after(10);
  stage.tell("db", fail);
  const { error, ms } = await stage.settle(whenStarted(app));
  assertEquals({ cause: error?.cause, ms }, { cause: FAILURE, ms: 0 });
});

test("a parent that resumes finishes its start although an older child escalates", async () => {
  await using stage = new TreeStage();
  const started = stage.inOrder({ db: { strategy: escalateAfter(0) }, cache: { started: (ctx) => ctx.sleep(50) } });
  stage.add("app", { strategy: SupervisorStrategy.resume, started });
  await stage.after(10);
  stage.tell("db", fail);
  assertEquals(await stage.after(100), "db- cache+ app+");
});

test("an escalation does not end the parent's wait for an unrelated actor", async () => {
  await using stage = new TreeStage();
  const other = stage.add("other", { started: (ctx) => ctx.sleep(500) });
  const parent = stage.add("parent", { started: stage.inOrder({ child: { strategy: escalateAfter(0) } }) });
  const reply = parent.send(act(() => whenStarted(other).then(({ id }) => id)));
  await stage.after(10);
  stage.tell("child", fail);
  assertEquals((await stage.settle(reply)).value, "/other");
});

test("whenStarted() waits for the next instance if a group restart overtakes the start", async () => {
  await using stage = new TreeStage();
  const db: Plan = { strategy: escalateAfter(3), stopped: () => stage.wait(5) };
  const cache: Plan = { started: () => stage.wait(20) };
  stage.add("app", { children: "rest-for-one", started: stage.inOrder({ db, cache, web: {} }) });
  await stage.after(10);
  stage.tell("db", fail);
  assertEquals(await stage.after(1_000), "db- cache+ cache- db? db+ cache? cache+ web? web+ app+");
});

test("whenStarted() neither delays nor restarts a child that is spawned during a group restart", async () => {
  await using stage = new TreeStage();
  const hire: Job = ({ restarts }) => restarts > 0 && stage.at("parent").send(act(stage.inOrder({ helper: {} })));
  stage.add("parent", {
    children: "one-for-all",
    started: stage.inOrder({ db: { strategy: escalateAfter(1), started: hire } }),
  });
  await stage.after(0);
  stage.tell("db", fail);
  assertEquals(await stage.after(1), "db- db? helper? helper+ db+");
});

test("a starting child's tells get into the full mailbox of its waiting parent", async () => {
  await using stage = new TreeStage();
  const started: Job = async () => {
    for (let n = 0; n < 20; n++) await stage.tell("parent", () => {});
  };
  stage.add("parent", { capacity: 1, started: stage.inOrder({ child: { started } }) });
  assertEquals(await stage.after(10), "parent? child? child+ parent+");
});

test("a parent's mailbox is bounded again once its wait has ended", async () => {
  await using stage = new TreeStage();
  const started: Job = (ctx) => whenStarted(stage.add("child", {}, ctx)).then(() => ctx.sleep(1_000));
  stage.add("parent", { capacity: 1, started });
  await stage.after(0);
  let sent = 0;
  stage.tell("child", async () => {
    for (; sent < 20; sent++) await stage.tell("parent", () => {});
  });
  await stage.after(500);
  assertEquals(sent, 1);
});

test("whenStarted() resolves for a child that still runs while its parent stops a younger one", async () => {
  await using stage = new TreeStage();
  const web: Plan = { stopped: () => whenStarted(stage.at("db")) };
  stage.add("app", { started: stage.inOrder({ db: {}, web }) });
  await stage.after(0);
  await stage.system.shutdown();
  assertEquals(await stage.after(0), "web- db- app-");
});

for (const reason of ["shutdown", "stopped"]) {
  test(`ancestors that wait for a start which gives up at ctx.stopping end silently, as "${reason}"`, async () => {
    using log = recordLog();
    await using stage = new TreeStage();
    const started: Job = async (ctx) => {
      await new Promise((resolve) => ctx.stopping.onabort = resolve);
      await ctx.sleep(10);
      ctx.stopping.throwIfAborted();
    };
    const storage: Plan = { started: stage.inOrder({ db: { started } }) };
    const app = stage.add("app", { started: stage.inOrder({ storage, web: {} }) });
    await stage.after(0);
    const stopped = reason === "shutdown" ? stage.system.shutdown() : stage.system.stop(app, { drain: true });
    assertEquals((await stage.settle(stopped)).ms, 10);
    const ends = await Promise.all([stage.at("db"), stage.at("storage"), app].map(({ closed }) => closed));
    assertEquals(ends.map((end) => end.reason), [reason, reason, reason]);
    assertEquals(log.records, []);
  });
}

test("a start that outlasts a shutdown is aborted and logged", async () => {
  using log = recordLog();
  await using stage = new TreeStage();
  stage.add("db", STUCK);
  await stage.after(0);
  await stage.settle(stage.system.shutdown());
  assertEquals(log.records.map(({ code }) => code), ["start-cut-off"]);
});
