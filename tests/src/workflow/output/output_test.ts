import { assertEquals, assertInstanceOf, assertLessOrEqual, assertStringIncludes, assertThrows } from "@std/assert";
import { ActorSystem, type Clock, Rejection } from "../../../../mod.ts";
import { Entities, type WorkflowCode } from "../../../../src/durable/mod.ts";
import { type IdentifyOutput, OUTPUTS, type WriteChunks } from "../../../../src/workflow/output/actor.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { Answers, Page } from "../../durable/feed/answers.ts";

const DAY = 86_400_000;

type Code = WorkflowCode<string, string, never>;

async function open(code: Code, store = new AuditedStore(), clock = new ManualClock(1_000)) {
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  entities.host(Answers, code);
  const close = async () => {
    await entities.close();
    await system.shutdown();
  };
  return { clock, store, entities, answer: entities.at(Answers, "a"), [Symbol.asyncDispose]: close };
}

/** A character every `gapMs`. */
function model(clock: Clock, text: string, gapMs = 10, cancel = () => {}): ReadableStream<string> {
  const left = [...text];
  return new ReadableStream({
    async pull(controller) {
      await new Promise<void>((resolve) => clock.schedule(gapMs, resolve));
      const next = left.shift();
      if (next === "!") controller.error(new Error("The model has failed"));
      else if (next === undefined) controller.close();
      else controller.enqueue(next);
    },
    cancel,
  });
}

Deno.test("step output is streamed in 50 ms batches, and resuming at any item repeats nothing", async () => {
  const text = "abcdefghijklmnopqrstuvwxyz";
  await using app = await open((question, { step }) =>
    step("ask", async ({ output }) => (await model(app.clock, question).pipeTo(output), "done"))
  );
  const { entities, clock, answer } = app;
  const early = new Page(entities, "a");
  await clock.advance(60_000);
  await answer.start(text);
  await clock.advance(15);
  assertEquals(early.texts, { ask: "a" });
  await clock.advance(50);
  assertEquals(early.texts, { ask: "abcde" });
  await clock.advance(300);
  assertEquals([await early.ended, early.texts, early.end], [undefined, { ask: text }, "done"]);
  assertLessOrEqual(early.items.length, 9);
  const reloaded = early.items.map((_, count) => new Page(entities, "a", { items: early.items.slice(0, count) }));
  const finished = new Page(entities, "a", early);
  await clock.settle();
  for (const page of reloaded) assertEquals(page.items, early.items);
  assertEquals(finished.items.slice(early.items.length), early.items.slice(-1));
});

Deno.test("an output reader is reset if the store is restored to before the output, and then gets the new run's output", async () => {
  const code: Code = (text, { step }) => step("ask", ({ output }) => output.getWriter().write(text).then(() => ""));
  await using lost = await open(code);
  await lost.answer.start("lost");
  await lost.clock.advance(1_000);
  const after = (await Array.fromAsync(lost.answer.output())).at(-1)!.cursor;
  await using restored = await open(code);
  const types: string[] = [];
  restored.answer.output({ after }).pipeTo(new WritableStream({ write: ({ type }) => void types.push(type) }));
  await restored.clock.advance(100);
  assertEquals(types, ["reset"]);
  await restored.answer.start("new");
  await restored.clock.advance(1_000);
  assertEquals(types, ["reset", "begun", "wrote", "ended"]);
});

Deno.test("cancel() stops the output of a step that has abortOnCancel", async () => {
  await using app = await open((question, { step }) =>
    step("ask", async ({ output, signal }) => (await model(app.clock, question).pipeTo(output, { signal }), ""), {
      abortOnCancel: true,
    }).then(String)
  );
  const items = Array.fromAsync(app.answer.output());
  await app.answer.start("x".repeat(1_000));
  await app.clock.advance(100);
  await app.answer.cancel();
  await app.clock.advance(20_000);
  assertLessOrEqual((await items).flatMap((item) => item.type === "wrote" ? item.chunks : []).length, 11);
});

Deno.test("a retry replaces only its own step's output, even if it writes nothing", async () => {
  await using app = await open(async (_, { step }) => {
    await step("__proto__", ({ output }) => model(app.clock, "kept").pipeTo(output));
    await step("ask", ({ output, attempt }) => model(app.clock, attempt === 1 ? "first!" : "second").pipeTo(output));
    await step(
      "cached",
      ({ attempt, ...ctx }) => attempt === 1 ? model(app.clock, "half!").pipeTo(ctx.output) : undefined,
    );
    return "done";
  });
  const page = new Page(app.entities, "a");
  await app.answer.start("");
  await app.clock.advance(5_000);
  assertEquals(Object.entries(page.texts), [["__proto__", "kept"], ["ask", "second"], ["cached", ""]]);
  assertEquals(page.end, "done");
});

Deno.test("writes that a step does not await are stored before its result or its rejection", async () => {
  await using app = await open(async (_, { step }) => {
    await step("sync", ({ output }) => {
      const writer = output.getWriter();
      for (let n = 0; n < 3_000; n++) writer.write("x".repeat(100));
    }, { undo: (_, { output }) => void output.getWriter().write("taken back") });
    return await step("refuse", ({ output }) => {
      output.getWriter().write("sorry");
      throw new Rejection("Not today", { code: 7 });
    });
  });
  await app.answer.start("");
  await app.clock.settle();
  const page = new Page(app.entities, "a");
  await app.clock.settle();
  assertEquals(page.texts, { "sync": "x".repeat(300_000), "refuse": "sorry", "undo sync": "taken back" });
  assertEquals(page.end, { message: "Not today", detail: { code: 7 } });
});

Deno.test("a pipe that its step does not await is logged once as output-lost, and correct writes are not", async () => {
  using log = recordLog();
  await using app = await open(async (question, { step }) => {
    await step("awaited", ({ output }) => model(app.clock, question).pipeTo(output));
    await step("written", ({ output }) => void output.getWriter().write(question));
    await step("throws first", async ({ output, attempt }) => {
      const piped = model(app.clock, question).pipeTo(output);
      if (attempt === 1) throw new Error("The service is busy");
      await piped;
    });
    await step("is rejected", ({ output }) => {
      model(app.clock, question).pipeTo(output);
      throw new Rejection("The answer is not allowed");
    }).catch((error) => assertInstanceOf(error, Rejection));
    await step("times out first", async ({ output, attempt }) => {
      const piped = model(app.clock, question, attempt === 1 ? 1_000 : 10).pipeTo(output);
      if (attempt === 1) await new Promise(() => {});
      await piped;
    }, { timeout: 500 });
    await step("forgotten", ({ output }) => void model(app.clock, question).pipeTo(output));
    return "done";
  });
  for (const key of ["a", "b"]) await app.entities.at(Answers, key).start("abc");
  for (let second = 0; second < 10; second++) await app.clock.advance(1_000);
  assertEquals(await app.answer.result(), "done");
  const reports = log.records.filter(({ code }) => code === "output-lost");
  assertEquals(reports.length, 1);
  assertStringIncludes(reports[0]!.message, 'The step "forgotten"');
});

Deno.test("output-lost is logged without a timer, which would keep the process alive", async () => {
  using log = recordLog();
  await using app = await open(async (question, { step }) => {
    await step("left open", ({ output }) => void model(app.clock, question).pipeTo(output));
    return "done";
  });
  await app.answer.start("a");
  await app.clock.advance(100);
  assertEquals(log.records.map(({ code }) => code), ["output-lost"]);
});

Deno.test("an output chunk is copied when written, so later mutations do not affect it", async () => {
  await using app = await open((_, { step }) =>
    step("count", ({ output }) => {
      const writer = output.getWriter();
      for (const chunk: [number] = [0]; chunk[0] < 3; chunk[0]++) writer.write(chunk);
      return "done";
    })
  );
  await app.answer.start("");
  const page = new Page(app.entities, "a");
  await app.clock.advance(100);
  assertEquals(page.texts, { count: "012" });
});

Deno.test("a step can write the process's first output while close() waits for the step", async () => {
  await using nodes = new Nodes();
  const [store, { clock }] = [new AuditedStore(), nodes];
  let tries = 0;
  const code: Code = (text, { step }) =>
    step("ask", async ({ output }) => (tries++, await model(clock, text, 500).pipeTo(output), text));
  const alone = () => open(code, store, clock);
  const node = async (id: string) => {
    const entities = await nodes.start(id, (entities) => entities.host(Answers, code));
    return { entities, async [Symbol.asyncDispose]() {} };
  };
  for (const start of [alone, node]) {
    tries = 0;
    await using first = await start("a");
    await nodes.run(first.entities.at(Answers, "a").start("abc"));
    await clock.advance(100);
    await nodes.run(first.entities.close({ timeout: 10_000 }));
    await using second = await start("b");
    const page = new Page(second.entities, "a");
    await clock.advance(10_000);
    assertEquals([page.texts, page.end, tries], [{ ask: "abc" }, "abc", 1]);
  }
});

Deno.test("a chunk that cannot be stored holds the workflow, even if the step goes on", async () => {
  const bad: [unknown, string][] = [
    [undefined, "undefined"],
    [{ at: new WeakMap() }, "WeakMap"],
    ["x".repeat(2 ** 20), "the limit is"],
  ];
  for (const [chunk, hint] of bad) {
    await using app = await open((_, { step }) =>
      step("ask", ({ output }) => (output.getWriter().write(chunk), "done"))
    );
    await app.answer.start("");
    await app.clock.settle();
    const { kind, error } = await app.answer.status() as { kind: string; error: string };
    assertEquals(kind, "held");
    assertStringIncludes(error, hint);
  }
  await using app = await open(() => Promise.resolve(""));
  assertThrows(() => app.answer.output({ after: "7" }), TypeError, "Cannot resume after");
  assertThrows(() => app.entities.at(Answers, "k".repeat(1_000)).output(), RangeError, "999 characters");
});

Deno.test("an attempt that has timed out writes no more output, and its source stream is cancelled", async () => {
  let cancels = 0;
  await using app = await open((_, { step }) =>
    step("ask", async ({ output, attempt }) => {
      await (attempt === 1 ? model(app.clock, "o".repeat(99), 100, () => cancels++) : model(app.clock, "new")).pipeTo(
        output,
      );
      return "done";
    }, { timeout: 500 })
  );
  const page = new Page(app.entities, "a");
  await app.answer.start("");
  await app.clock.advance(20_000);
  assertEquals([page.texts, page.end, cancels], [{ ask: "new" }, "done", 1]);
});

Deno.test("a duplicate output write, or one from a superseded attempt, changes nothing", async () => {
  await using app = await open((_, { step }) =>
    step("ask", async ({ output, attempt }) => {
      await model(app.clock, attempt === 1 ? "old!" : "new", 100).pipeTo(output);
      return "done";
    })
  );
  const page = new Page(app.entities, "a");
  await app.answer.start("");
  await app.clock.advance(1_650);
  assertEquals(page.texts, { ask: "ne" });
  const output = app.entities.at<WriteChunks | IdentifyOutput>(OUTPUTS, "answer/a");
  const id = (await output.send({ type: "identify" }))!;
  const write = (number: number, from: number, chunk: string) =>
    output.send({ type: "write", token: { id, number }, step: "ask", from, chunks: [chunk] });
  assertEquals(
    [await write(1, 0, "o"), await write(2, 1, "e"), await write(2, 9, "?")],
    ["superseded", "stored", "lost"],
  );
  await app.clock.advance(1_000);
  assertEquals([await write(2, 3, "late"), page.texts], ["superseded", { ask: "new" }]);
});

Deno.test("a step that writes output has a normal status, and terminate() ends its output stream", async () => {
  await using app = await open((text, { step }) =>
    step("ask", async ({ output }) => (await model(app.clock, text).pipeTo(output), ""))
  );
  const page = new Page(app.entities, "a");
  await app.answer.start("x".repeat(100));
  await app.clock.advance(200);
  assertEquals(await app.answer.status(), { kind: "running", done: 0, step: "ask" });
  await app.answer.terminate("Enough");
  await app.clock.advance(1_000);
  assertEquals([await page.ended, page.end], [undefined, { message: "Enough", detail: undefined }]);
});

Deno.test("a workflow that writes nothing stores no output, and its readers get its end", async () => {
  await using app = await open(async (_, { sleep }) => (await sleep(1_000), "done"));
  const [page, gone] = [new Page(app.entities, "a"), new Page(app.entities, "a")];
  await app.answer.start("");
  await gone.close();
  await app.clock.advance(1_000);
  assertEquals([page.types, page.end, gone.items], [["ended"], "done", []]);
  assertEquals(await Array.fromAsync(app.entities.keys({ name: "cinema.output" })), []);
});

Deno.test("workflow output survives a restart and is deleted a day after the end, even by a process that never uses output", async () => {
  const [store, clock] = [new AuditedStore(), new ManualClock(1_000)];
  const code: Code = (text, { step }) =>
    step("ask", async ({ output }) => (await model(clock, text).pipeTo(output), text));
  let page: Page;
  {
    await using first = await open(code, store, clock);
    page = new Page(first.entities, "a");
    await first.answer.start("abcdefghijkl");
    await clock.advance(70);
  }
  assertEquals([`${await page.ended}`.endsWith("the entities are closed"), page.end], [true, undefined]);
  const half = page;
  {
    await using second = await open(code, store, clock);
    page = new Page(second.entities, "a", page);
    await clock.advance(1_000);
    assertEquals([page.texts, page.end], [{ ask: "abcdefghijkl" }, "abcdefghijkl"]);
  }
  await using third = await open(code, store, clock);
  await clock.advance(DAY - 10_000);
  assertEquals(await Array.fromAsync(third.entities.keys({ name: "cinema.output" })), ["answer/a"]);
  await clock.advance(20_000);
  assertEquals(await Array.fromAsync(third.entities.keys({ name: "cinema.output" })), []);
  const [late, resumed] = [new Page(third.entities, "a"), new Page(third.entities, "a", half)];
  await clock.settle();
  assertEquals(
    [late.types, resumed.types.slice(half.items.length), resumed.end],
    [["ended"], ["reset", "ended"], "abcdefghijkl"],
  );
});

Deno.test("deleting a workflow deletes its output, and a new one with its key shows only its own", async () => {
  await using app = await open((text, { step }) => step("ask", ({ output }) => (output.getWriter().write(text), text)));
  const { entities, clock, answer } = app;
  await answer.start("old");
  const old = new Page(entities, "a");
  await clock.advance(10);
  await answer.delete();
  await answer.start("new");
  const [page, resumed] = [new Page(entities, "a"), new Page(entities, "a", { items: old.items.slice(0, 1) })];
  await clock.advance(10);
  assertEquals([page.types, page.texts, page.end], [["begun", "wrote", "ended"], { ask: "new" }, "new"]);
  assertEquals([resumed.texts, resumed.end], [{ ask: "new" }, "new"]);
  await answer.delete();
  const late = new Page(entities, "a");
  await clock.settle();
  assertStringIncludes(`${await late.ended}`, "Cannot read the output of /answer/a: it was deleted");
  assertEquals(await Array.fromAsync(entities.keys({ name: "cinema.output" })), []);
});

Deno.test("step output is not duplicated when its node is killed or suspended", async () => {
  for (const fault of ["kill", "suspension"]) {
    await using nodes = new Nodes();
    const { clock, network } = nodes;
    const running: string[] = [];
    const host = (entities: Entities, id: string) =>
      entities.host(Answers, (_, { step }) =>
        step("ask", async ({ output }) => {
          running.push(id);
          await model(clock, id.repeat(running.length === 1 ? 400 : 100), 100).pipeTo(output);
          return id;
        }));
    for (const id of ["a", "b", "c"]) await nodes.start(id, host);
    const front = await nodes.start("front", () => {});
    await clock.advance(100);
    const page = new Page(front, "a");
    await nodes.run(front.at(Answers, "a").start(""));
    await clock.advance(1_000);
    const first = running[0]!;
    assertStringIncludes(page.texts["ask"]!, first.repeat(5));
    nodes.stop(first);
    network.kill(first);
    await clock.advance(2_000);
    // It does not hear from the store that it has lost the workflow, and its step goes on writing.
    if (fault === "suspension") network.revive(first);
    await clock.advance(40_000);
    const last = running.at(-1)!;
    assertEquals([page.texts, page.end], [{ ask: last.repeat(100) }, last]);
  }
});
