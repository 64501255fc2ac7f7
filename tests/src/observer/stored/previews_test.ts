// A confirmed repair leaves alone each workflow to which something has happened since its preview.

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { workflow } from "../../../../src/durable/mod.ts";
import { type Service, service } from "./two_replicas.ts";

const DAY = 86_400_000;
const HAS_CHANGED = "it has changed since the preview";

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
    /** Reads a preview, lets time pass after `meanwhile`, and then terminates. */
    async terminate(filter: Record<string, string>, meanwhile: () => unknown) {
      const { count, seenAt } = await all.read(`count.json?kind=order&${new URLSearchParams(filter)}`);
      await all.sim.advance(100);
      meanwhile();
      await all.sim.advance(10_000);
      return (await all.post({ action: "terminate", kind: "order", filter, count, seenAt })).body;
    },
  };
}

Deno.test("a bulk repair spares the orders that have moved on or that nobody saw, and accounts for all", async () => {
  const { start, problems, terminate } = await shop();
  let attempts = 0;
  const withNewId = () => `fetch failed for r-${attempts++}`;
  const failing = Object.fromEntries(["moves", "ends", "leaves"].map((key) => [`${key} charge`, "fetch failed"]));
  await start({ ...failing, "stays charge": withNewId, "moves notify": "fetch failed", "unseen charge": "hangs" });
  const { total, changed, unchanged, spared, hint } = await terminate({ isFailing: "true" }, () => {
    for (const task of Object.keys(failing)) problems.delete(task);
    problems.set("unseen charge", withNewId);
  });
  assertEquals({ total, changed, unchanged }, { total: 4, changed: 1, unchanged: 3 });
  assertEquals(spared[0], { reason: "it no longer matches the filter", count: 1, keys: [] });
  assertEquals({ ...spared[1], keys: spared[1].keys.sort() }, {
    reason: HAS_CHANGED,
    count: 2,
    keys: ["moves", "unseen"],
  });
  assertMatch(hint, /pause it first/);
});

Deno.test("a repair by error or step spares an order that had another error, or another step, at the preview", async () => {
  const cases: [filter: Record<string, string>, before: Record<string, string>][] = [
    [{ error: "451" }, { "a charge": "SMTP 550" }],
    [{ error: "SMTP" }, { "a charge": "SMTP is not configured" }],
    [{ step: "charge" }, { "a charge": "The card is blocked" }],
    [{ step: "charge" }, { "a charge": "hangs", "a reserve": "SMTP 451" }],
  ];
  for (const [filter, before] of cases) {
    const { start, problems, terminate } = await shop();
    await start({ ...before, "stays charge": "SMTP 451", "leaves charge": "SMTP 451" });
    const { changed, spared } = await terminate(
      filter,
      () => problems.set("a charge", "SMTP 451").delete("leaves charge"),
    );
    assertEquals({ changed, keys: spared.at(-1).keys }, { changed: 1, keys: ["a"] }, JSON.stringify(before));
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
  const { count, seenAt, healthy } = await read("count.json?kind=order&tag=depth=0&details=true");
  assertEquals({ count, healthy }, { count: 2, healthy: 2 });
  await sim.advance(100);
  shipped.add("ships++");
  await settle(entities.resumeQueue(Mails));
  await settle(entities.at(Mails, "1").send({ type: "heartbeat" } as never));
  const { body } = await post({ action: "cancel", kind: "order", filter: { tag: "depth=0" }, count, seenAt });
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
