// A confirmed repair leaves alone each workflow to which something has happened since its preview.

import { assertEquals, assertMatch, assertObjectMatch } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { PREVIEW_KEYS_LENGTH_MAX } from "../../../../src/observer/limits.ts";
import type { CountDocument, WorkflowsDocument } from "../../../../src/observer/stored/documents.ts";
import { type Service, service } from "./two_replicas.ts";

const DAY = 86_400_000;
const HAS_CHANGED = "it has changed since the preview";
const MOVED_ON = "it has moved on since the preview";

/** Orders whose steps do what `problems` says for "KEY STEP": they throw that text, or hang. */
async function shop() {
  const problems = new Map<string, string | (() => string)>();
  const Orders = workflow("order", async (_: void, { key, step }) => {
    const request = (name: string) => async () => {
      while (problems.get(`${key} ${name}`) === "hangs") await new Promise((ok) => clock.schedule(500, () => ok(0)));
      const problem = problems.get(`${key} ${name}`);
      if (problem !== undefined) throw new Error(typeof problem === "string" ? problem : problem());
    };
    const run = (name: string) => step(name, request(name), { backoff: () => 1_000 });
    await Promise.all([run("charge"), run("reserve")]);
    await run("notify");
  });
  const all = await service((worker) => worker.host(Orders));
  const { clock } = all.entities.system;
  return {
    ...all,
    problems,
    async start(given: Record<string, string | (() => string)>) {
      for (const [task, problem] of Object.entries(given)) problems.set(task, problem);
      for (const task of problems.keys()) await all.settle(all.entities.at(Orders, task.split(" ")[0]!).start());
    },
    /** Reads a preview, lets time pass after `meanwhile`, and then confirms. `fields` replace those of the request. */
    async repair(action: string, filter: Record<string, string>, meanwhile: () => unknown, fields = {}) {
      const query = new URLSearchParams({ action, ...filter });
      const { count, seenAt, keys } = await all.read(`count.json?kind=order&${query}`);
      await all.sim.advance(100);
      meanwhile();
      await all.sim.advance(10_000);
      return (await all.post({ action, kind: "order", filter, count, seenAt, keys, ...fields })).body;
    },
  };
}

Deno.test("a bulk repair spares the orders that have moved on or that nobody saw, and accounts for all", async () => {
  const { start, problems, repair } = await shop();
  let attempts = 0;
  const withNewId = () => `fetch failed for r-${attempts++}`;
  const failing = Object.fromEntries(["moves", "ends", "leaves"].map((key) => [`${key} charge`, "fetch failed"]));
  await start({ ...failing, "stays charge": withNewId, "moves notify": "fetch failed", "unseen charge": "hangs" });
  const { total, changed, unchanged, spared, hint } = await repair("terminate", { isFailing: "true" }, () => {
    for (const task of Object.keys(failing)) problems.delete(task);
    problems.set("unseen charge", withNewId);
  });
  assertEquals({ total, changed, unchanged }, { total: 4, changed: 1, unchanged: 3 });
  assertEquals({ ...spared[0], keys: spared[0].keys.sort() }, { reason: MOVED_ON, count: 2, keys: ["ends", "leaves"] });
  assertEquals(spared[1], { reason: HAS_CHANGED, count: 1, keys: ["moves"] });
  assertMatch(hint, /pause it first.* Not included: 1 other workflow has/);
});

Deno.test("the result of a bulk repair speaks of its preview, although as many orders enter the filter as leave it", async () => {
  const leavers = ["0", "1", "2"];
  const newcomers = ["a", "b", "c"];
  const withKeys = {
    keys: leavers,
    hint: "Not included: 3 other workflows have come to match the filter since the preview.",
  };
  const cases = [
    { action: "cancel", fields: {}, ...withKeys },
    { action: "pause", fields: {}, ...withKeys },
    { action: "cancel", fields: { keys: undefined }, keys: [], hint: undefined },
  ];
  for (const { action, fields, keys, hint } of cases) {
    const { start, problems, repair, read } = await shop();
    const failing = [..."0123456789"].map((key) => [`${key} charge`, "No boxes"]);
    await start(Object.fromEntries([...failing, ...newcomers.map((key) => [`${key} charge`, "hangs"])]));
    const result = await repair(action, { isFailing: "true", step: "charge" }, () => {
      for (const key of leavers) problems.delete(`${key} charge`);
      for (const key of newcomers) problems.set(`${key} charge`, "No boxes");
    }, fields);
    assertObjectMatch(result, { total: 10, changed: 7, unchanged: 3, failed: 0 });
    assertEquals(
      { spared: result.spared, hint: result.hint },
      { spared: [{ reason: MOVED_ON, count: 3, keys }], hint },
    );
    const { workflows } = await read("workflows.json?kind=order&status=running&isPaused=false");
    assertEquals(workflows.map(({ key }: { key: string }) => key).sort(), newcomers);
  }
});

Deno.test("a repair does not claim that an order has moved on if it may only have left the range of time", async () => {
  const { start, read, post } = await shop();
  await start({ "1 charge": "No boxes" });
  const { seenAt, keys } = await read("count.json?kind=order&action=cancel");
  const filter = { since: new Date(seenAt).toJSON() };
  const { spared } = (await post({ action: "cancel", kind: "order", filter, seenAt, keys })).body;
  assertEquals(spared, [{ reason: `${MOVED_ON}, or has become too old for the filter`, count: 1, keys: ["1"] }]);
});

Deno.test("a repair refuses keys that are no list of strings or have no filter, and an empty list changes nothing", async () => {
  const { start, post } = await shop();
  await start({ "1 charge": "No boxes" });
  const request = { action: "terminate", kind: "order" };
  for (const fields of [{ filter: {}, keys: "1" }, { filter: {}, keys: [1] }, { key: "1", keys: ["1"] }]) {
    assertMatch((await post({ ...request, ...fields })).body.error, /^"keys" must be a list of strings/);
  }
  assertObjectMatch((await post({ ...request, filter: {}, keys: [] })).body, { total: 0, changed: 0 });
});

Deno.test("a preview has no keys if they would not fit into the repair", async () => {
  const Jobs = workflow("job", (_: void, { sleep }) => sleep(DAY));
  const { read, settle, entities } = await service((worker) => worker.host(Jobs));
  const keys = Array.from({ length: PREVIEW_KEYS_LENGTH_MAX / 1_000 }, (_, n) => `${n}`.padEnd(1_000, "-"));
  await settle(Promise.all(keys.map((key) => entities.at(Jobs, key).start())));
  const preview = await read("count.json?kind=job&action=cancel");
  assertEquals({ count: preview.count, keys: preview.keys }, { count: keys.length, keys: undefined });
});

Deno.test("a repair by error or step spares an order that had another error, or another step, at the preview", async () => {
  const cases: [filter: Record<string, string>, before: Record<string, string>][] = [
    [{ error: "451" }, { "a charge": "SMTP 550" }],
    [{ error: "SMTP" }, { "a charge": "SMTP is not configured" }],
    [{ step: "charge" }, { "a charge": "The card is blocked" }],
    [{ step: "charge" }, { "a charge": "hangs", "a reserve": "SMTP 451" }],
  ];
  for (const [filter, before] of cases) {
    const { start, problems, repair, read } = await shop();
    await start({ ...before, "stays charge": "SMTP 451", "leaves charge": "SMTP 451" });
    const meanwhile = () => problems.set("a charge", "SMTP 451").delete("leaves charge");
    const { changed } = await repair("terminate", filter, meanwhile, { keys: undefined });
    const { status } = await read("workflow.json?kind=order&key=a");
    assertEquals({ changed, status }, { changed: 1, status: "running" }, JSON.stringify(before));
  }
});

Deno.test("the repair of one workflow is refused after each kind of change, and works with a new preview", async () => {
  type Input = "again" | "tag" | "hold" | "undo" | "child" | "wait" | "queued";
  const gate = { isOpen: false };
  const Children = workflow<void, void, { type: "go" }>("child");
  const Jobs = workflow<Input, void, { type: "go" }>("job");
  const { sim, read, post, settle, entities } = await service((worker) => {
    worker.host(Children, async (_, { receive }) => void await receive("go"));
    worker.host(Jobs, async (input, { again, call, key, receive, step, tag }) => {
      if (input === "tag") tag({ stage: "begun" });
      if (input === "child") await call(Children, key, undefined);
      if (input === "hold" || input === "undo") {
        await step("first", () => {}, { undo: () => new Promise(() => {}) });
        const failure = input === "hold" ? new Rejection("Refused") : new Error("503");
        await step("second", () => {}, {
          undo: () => gate.isOpen ? undefined : Promise.reject(failure),
          backoff: () => DAY,
        });
        throw new Rejection("Out of stock");
      }
      await receive("go");
      if (input === "again") return again("wait");
    }, { rerun: "wait", queue: { group: (input) => input } });
  });
  for (const group of ["tag", "queued"]) await settle(entities.pauseQueue(Jobs, { group }));
  const at = (key: string) => entities.at(Jobs, key);
  const changes: Record<string, [input: Input, change: () => Promise<unknown>, before?: () => Promise<unknown>]> = {
    again: ["again", () => at("again").send({ type: "go" })],
    tags: ["tag", () => entities.resumeQueue(Jobs, { group: "tag" })],
    pause: ["wait", () => at("pause").pause()],
    resume: ["wait", () => at("resume").resume(), () => at("resume").pause()],
    start: ["wait", () => at("start").start("wait")],
    arrival: ["child", () => entities.at(Children, "arrival").send({ type: "go" }), () => at("arrival").pause()],
    admission: ["queued", () => entities.resumeQueue(Jobs, { group: "queued" })],
    message: ["child", () => at("message").send({ type: "go" })],
    child: ["child", () => entities.at(Children, "child").pause()],
    held: ["hold", () => at("held").retry()],
    undo: ["undo", () => at("undo").skip("second", undefined, { isUndo: true })],
  };
  for (const [key, [input, change, before]] of Object.entries(changes)) {
    await settle(at(key).start(input));
    await settle(before?.() ?? Promise.resolve());
    const preview = async () => (await read(`workflow.json?kind=job&key=${key}`)).seenAt;
    const seenAt = await preview();
    await sim.advance(100);
    await settle(change());
    const request = { action: "terminate", kind: "job", key };
    const refused = await post({ ...request, seenAt });
    assertMatch(`${refused.status} ${refused.text}`, /^409 .*it has changed since the preview/, key);
    assertEquals((await post({ ...request, seenAt: await preview() })).body.changed, 1, key);
  }
});

Deno.test("pause and retry reach a workflow that has moved on, but none that has started since, and resume keeps a new pause", async () => {
  const Polls = workflow("poll", async (_: void, { sleep }) => {
    while (true) await sleep(300);
  });
  const { read, post, settle, entities } = await service((worker) => worker.host(Polls));
  await settle(entities.at(Polls, "old").start());
  const { count, seenAt } = await read("count.json?kind=poll");
  await settle(Promise.resolve());
  await settle(entities.at(Polls, "new").start());
  const request = { kind: "poll", filter: { status: "running" }, count, seenAt };
  for (const [action, changed] of Object.entries({ cancel: 0, pause: 1, resume: 0 })) {
    const { body } = await post({ ...request, action });
    assertEquals({ total: body.total, changed: body.changed }, { total: 1, changed }, action);
    assertEquals(/pause it first/.test(body.hint), action === "cancel");
  }
  const paused = await read("count.json?kind=poll&isPaused=true");
  await settle(Promise.resolve());
  await settle(entities.at(Polls, "old").send({ type: "any" } as never));
  const resume = { action: "resume", kind: "poll", key: "old", seenAt: paused.seenAt };
  assertEquals((await post(resume)).body.changed, 1);
  assertEquals((await post({ ...request, action: "retry" })).body.spared[0].reason, "it is neither held nor failing");
});

Deno.test("a failing order that is past an irreversible step is listed as such, and a bulk cancel names it", async () => {
  const Orders = workflow("order", async (_: void, { key, step }) => {
    const mail = step("mail", () => Promise.reject(new Error("503")), { backoff: () => DAY });
    await step("pack", () => new Promise((packed) => entities.system.clock.schedule(100, () => packed(0))));
    if (key === "shipped") await step("ship", () => {}, { irreversible: true });
    await mail;
  });
  const { read, post, settle, entities }: Service = await service((worker) => worker.host(Orders));
  for (const key of ["shipped", "unshipped"]) await settle(entities.at(Orders, key).start());
  assertEquals((await read("troubles.json")).groups[0].irreversible, 1);
  const { count, seenAt, irreversible } = await read("count.json?kind=order&details=true");
  assertEquals({ count, irreversible }, { count: 2, irreversible: 1 });
  const { body } = await post({ action: "cancel", kind: "order", filter: { step: "mail" }, count, seenAt });
  assertEquals({ changed: body.changed, keys: body.spared[0].keys }, { changed: 1, keys: ["shipped"] });
  assertMatch(body.spared[0].reason, /irreversible step "ship"/);
});

Deno.test("a preview leaves out the workflows to which its action cannot apply, and its result has all the others", async () => {
  const Orders = workflow<string, void, { type: "go" }>("order");
  const { read, post, settle, entities } = await service((worker) =>
    worker.host(Orders, async (fate, { call, receive, step }) => {
      if (fate === "calls") await call(Orders, "child", "refused");
      await step("charge", () => {}, { undo: () => fate === "undoing" ? new Promise(() => {}) : undefined });
      if (fate === "failing") await step("pack", () => Promise.reject(new Error("503")), { backoff: () => DAY });
      const ship = () => fate.includes("shipping") ? new Promise(() => {}) : undefined;
      if (fate.includes("ship")) await step("ship", ship, { irreversible: true });
      if (/refused|forked|undoing/.test(fate)) throw new Rejection("No");
      if (!fate.includes("done")) await receive("go");
    })
  );
  const unfinished = ["failing", "paused", "shipped", "shipping", "undoing", "waiting"];
  const ended = ["calls", "forked", "refused", "shipped, done", "shipped, refused", "shipping, terminated"];
  for (const fate of [...unfinished, ...ended]) await settle(entities.at(Orders, fate).start(fate));
  await settle(entities.at(Orders, "paused").pause());
  await settle(entities.at(Orders, "shipping, terminated").terminate());
  await settle(entities.at(Orders, "forked").fork("fork"));

  const { workflows }: WorkflowsDocument = await read("workflows.json?kind=order");
  const marked = workflows.filter(({ isIrreversible }) => isIrreversible).map(({ key }) => key);
  assertEquals(marked.sort(), ["shipped", "shipped, done", "shipped, refused", "shipping", "shipping, terminated"]);
  const reached = {
    "retry": ["failing"],
    "retry&version=2": unfinished,
    "terminate": unfinished,
    "pause": unfinished.filter((key) => key !== "paused"),
    "wake": unfinished.filter((key) => key !== "paused"),
    "resume": ["paused"],
    "rerun": ["calls", "fork", "refused"],
    "cancel": ["failing", "paused", "waiting"],
  };
  for (const [action, expected] of Object.entries(reached)) {
    const { count, keys, exempt }: Required<CountDocument> = await read(`count.json?kind=order&action=${action}`);
    assertEquals(keys!.toSorted(), expected, action);
    assertEquals(exempt!.reduce((rest, { count }) => rest - count, count), expected.length, action);
  }
  for (const action of ["cancel", "rerun"]) {
    const { count, seenAt, keys } = await read(`count.json?kind=order&action=${action}`);
    const { body } = await post({ action, kind: "order", filter: {}, count, seenAt, keys });
    assertObjectMatch(body, { total: keys.length, changed: keys.length });
    assertEquals(body.hint, undefined);
  }
});

Deno.test("a bulk cancel spares a parent whose grandchild has shipped, and reaches a paused job that is admitted and gets messages", async () => {
  const shipped = new Set<string>();
  const Orders = workflow<number, void>("order");
  const Mails = workflow("mail", (_: void, { step }) => step("send", () => {}));
  const { sim, read, post, settle, entities } = await service((worker) => {
    worker.host(Mails, { queue: {} });
    worker.host(Orders, async (depth, { call, key, sleep, step, tag }) => {
      tag({ depth: `${depth}` });
      if (depth < 2) return await call(Orders, `${key}+`, depth + 1);
      await step("ship", () => shipped.has(key) ? undefined : Promise.reject(new Error("503")), { backoff: () => 500 });
      await sleep(DAY);
    });
  });
  await settle(entities.pauseQueue(Mails));
  await settle(entities.at(Mails, "1").start());
  await settle(entities.at(Mails, "1").pause());
  for (const key of ["ships", "fails"]) await settle(entities.at(Orders, key).start(0));
  const { count, seenAt, keys, healthy } = await read("count.json?kind=order&tag=depth=0&details=true");
  assertEquals({ count, healthy }, { count: 2, healthy: 2 });
  await sim.advance(100);
  shipped.add("ships++");
  await settle(entities.resumeQueue(Mails));
  await settle(entities.at(Mails, "1").send({ type: "heartbeat" } as never));
  const { body } = await post({ action: "cancel", kind: "order", filter: { tag: "depth=0" }, count, seenAt, keys });
  assertEquals({ changed: body.changed, keys: body.spared[0].keys }, { changed: 1, keys: ["ships"] });
  assertEquals((await post({ action: "cancel", kind: "mail", key: "1", seenAt })).body.changed, 1);
});

Deno.test("a job that is woken in a full queue is reported as queued, and one that gets a slot is not", async () => {
  const Mails = workflow("mail", (_: void, { step }) => step("send", () => new Promise<void>(() => {})));
  const { post, settle, entities } = await service((worker) => {
    worker.host(Mails, { queue: { concurrency: 1 }, delay: () => DAY });
  });
  for (const status of ["running", "queued"]) {
    await settle(entities.at(Mails, status).start());
    assertEquals((await post({ action: "wake", kind: "mail", key: status })).body.statuses, { [status]: 1 });
  }
});
