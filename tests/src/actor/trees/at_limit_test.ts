import { assert, assertEquals, assertLess, assertRejects, assertThrows } from "@std/assert";
import { SupervisorStrategy } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { act } from "../../../support/scripted.ts";
import { escalateAfter, fail, failAtRestart, FAILURE, type Plan, TreeStage } from "./stage.ts";

/** A child that escalates at its first failure, because its one restart fails. */
const FRAGILE: Plan = { strategy: escalateAfter(1), started: failAtRestart };

for (const children of ["one-for-one", "one-for-all", "rest-for-one"] as const) {
  test(`a child that escalates at its limit fails a ${children} parent with its error, which is reported once`, async () => {
    await using stage = new TreeStage();
    const parent = stage.add("parent", {
      children,
      started: stage.inOrder({ a: {}, b: { strategy: escalateAfter(2) }, c: {} }),
    });
    for (let n = 0; n < 3; n++) {
      await stage.after(10);
      stage.tell("b", fail);
    }
    assertEquals(await stage.after(10), "b- c- a- parent-");
    assertEquals((await stage.at("b").closed).reason, "restart-limit");
    assertEquals((await parent.closed).error, FAILURE);
    assertEquals(stage.unobserved.filter(({ isFatal }) => isFatal !== false).map(({ addr }) => addr.id), ["/parent"]);
  });
}

for (const [name, strategy] of Object.entries({ restarts: escalateAfter(3), resumes: SupervisorStrategy.resume })) {
  test(`an escalation at the limit in an ask goes only to the log, if the parent ${name}`, async () => {
    using log = recordLog();
    await using stage = new TreeStage();
    stage.add("parent", { strategy, started: stage.inOrder({ db: { strategy: escalateAfter(1) } }) });
    await stage.after(0);
    for (let n = 0; n < 2; n++) await assertRejects(() => stage.at("db").send(act(fail)));
    await stage.after(10);
    assertEquals(
      { logged: log.records.map(({ subject, error }) => ({ subject, error })), reported: stage.reported },
      { logged: [{ subject: "/parent/db", error: FAILURE }], reported: [] },
    );
  });
}

test("by default, a child at its limit ends alone, and the rest of its group restarts", async () => {
  await using stage = new TreeStage();
  const db: Plan = { ...FRAGILE, strategy: SupervisorStrategy.restart(1, 5_000) };
  stage.add("parent", { children: "rest-for-one", started: stage.inOrder({ db, web: {} }) });
  await stage.after(0);
  stage.tell("db", fail);
  assertEquals(await stage.after(1), "db- web- db? web? web+ db-");
});

test("a group does not start the members behind one that escalates at its start", async () => {
  await using stage = new TreeStage();
  stage.add("parent", { children: "rest-for-one", started: stage.inOrder({ db: FRAGILE, web: {} }) });
  await stage.after(0);
  stage.tell("db", fail);
  assertEquals(await stage.after(1), "db- web- db? db- parent-");
});

test("a group does not start the members behind one that escalates, while its parent waits for a turn", async () => {
  await using stage = new TreeStage();
  stage.add("parent", {
    capacity: Infinity,
    children: "rest-for-one",
    started: stage.inOrder({ db: FRAGILE, web: {} }),
  });
  await stage.after(0);
  for (let n = 0; n < 50_000; n++) stage.tell("parent", () => {});
  stage.tell("db", fail);
  assertEquals(await stage.after(1), "db- web- db? db- parent-");
});

test("no group starts the members behind one that escalates, although many compete for turns", async () => {
  await using stage = new TreeStage();
  // The budget of turns must run out after a parent has decided to end, but before it ends its children.
  const names = Array.from({ length: 1_500 }, (_, n) => `db-${n}`);
  for (const name of names) {
    stage.add(`parent-of-${name}`, { children: "rest-for-one", started: stage.inOrder({ [name]: FRAGILE, web: {} }) });
  }
  const others = Array.from({ length: 100 }, (_, n) => stage.add(`other-${n}`, { capacity: Infinity }));
  await stage.after(0);
  for (const name of names) {
    stage.tell(name, fail);
    for (let n = 0; n < 10; n++) stage.tell(`parent-of-${name}`, () => stage.clock.yield());
  }
  for (const other of others) {
    for (let n = 0; n < 300; n++) other.doSend(act(() => {}));
  }
  assert(!(await stage.after(1)).includes("web?"));
});

test("a group continues without a member that escalates, if its parent resumes", async () => {
  await using stage = new TreeStage();
  const started = stage.inOrder({ db: FRAGILE, web: {} });
  stage.add("parent", { strategy: SupervisorStrategy.resume, children: "one-for-all", started });
  await stage.after(0);
  stage.tell("db", fail);
  assertEquals(await stage.after(1), "db- web- db? db- web? web+");
});

test("a stopping parent's last handler gets its reply from a member behind one that escalates", async () => {
  await using stage = new TreeStage();
  const db: Plan = { ...FRAGILE, stopped: () => stage.wait(10) };
  const parent = stage.add("parent", { children: "one-for-all", started: stage.inOrder({ db, web: {} }) });
  await stage.after(0);
  stage.tell("db", fail);
  await stage.after(15);
  stage.tell("parent", () => stage.at("web").send(act(() => {})));
  await stage.after(0);
  assertEquals((await stage.settle(stage.system.stop(parent))).ms, 5);
});

test("an escalation at the limit restarts the parent before its backlog", async () => {
  await using stage = new TreeStage();
  stage.add("router", { strategy: escalateAfter(1), started: stage.inOrder({ writer: FRAGILE }) });
  let unwritten = 100;
  for (let n = 0; n < 100; n++) {
    stage.tell("router", () => stage.wait(2).then(() => stage.tell("writer", () => unwritten--)));
  }
  await stage.after(21);
  stage.tell("writer", fail);
  await stage.after(1_000);
  assertLess(unwritten, 2);
});

test("an escalation at the limit lets the parent's current handler finish", async () => {
  await using stage = new TreeStage();
  const parent = stage.add("parent", { started: stage.inOrder({ child: FRAGILE }) });
  const reply = parent.send(act((ctx) => ctx.sleep(50).then(() => "saved")));
  await stage.after(10);
  stage.tell("child", fail);
  assertEquals((await stage.settle(reply)).value, "saved");
  assertEquals((await parent.closed).error, FAILURE);
});

for (const drained of ["parent", "child"]) {
  test(`a parent keeps its queue if its child reaches the limit while the ${drained} drains`, async () => {
    await using stage = new TreeStage();
    stage.add("parent", { started: stage.inOrder({ child: { strategy: escalateAfter(0) } }) });
    await stage.after(0);
    let done = 0;
    for (let n = 0; n < 10; n++) stage.tell("parent", (ctx) => ctx.sleep(10).then(() => done++));
    stage.tell("child", () => stage.wait(15).then(fail));
    await stage.settle(stage.system.stop(stage.at(drained), { drain: true }));
    assertEquals(done, 10);
  });
}

test("a parent keeps its queue if its drain starts while a child that has given up is still stopping", async () => {
  await using stage = new TreeStage();
  const child: Plan = { strategy: escalateAfter(0), started: fail, stopped: () => stage.wait(25) };
  stage.add("parent", { started: (ctx) => stage.add("child", child, ctx) });
  let done = 0;
  for (let n = 0; n < 10; n++) stage.tell("parent", () => stage.wait(10).then(() => done++));
  await stage.after(5);
  await stage.settle(stage.system.shutdown({ drain: true }));
  assertEquals({ done, reported: stage.reported }, { done: 10, reported: ["/parent/child"] });
});

test("a top-level actor that would escalate at its limit ends alone, and is reported", async () => {
  await using stage = new TreeStage();
  const other = stage.add("other", {});
  const { value } = await stage.settle(stage.add("root", { strategy: escalateAfter(0), started: fail }).closed);
  assertEquals({ reason: value?.reason, reported: stage.reported }, { reason: "restart-limit", reported: ["/root"] });
  assert(other.isAlive);
});

test("restart() throws for an unknown atLimit", () => {
  const create = (): SupervisorStrategy => SupervisorStrategy.restart(1, 1, { atLimit: "resume" as never });
  assertThrows(create, TypeError, 'atLimit must be "stop" or "escalate", but is "resume"');
});

test("restart() says what to pass if atLimit is a strategy", () => {
  const atLimit = SupervisorStrategy.escalate as never;
  const create = (): SupervisorStrategy => SupervisorStrategy.restart(1, 1, { atLimit });
  assertThrows(create, TypeError, 'must be "stop" or "escalate", but is a value of type object');
});
