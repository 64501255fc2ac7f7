// What a gateway accepts can be carried out.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Entities, workflow } from "../../../src/durable/mod.ts";
import { Answers, Rooms, schema } from "./kinds.ts";
import { collect, Site } from "./site.ts";

// deno-lint-ignore no-explicit-any
const Jobs = workflow<any, string>("job");

function hostJobs(entities: Entities): void {
  entities.host(Jobs, (_, { step }) => step("work", () => "done"), {
    tags: (input) => input.isBroken ? input.missing.tags : input.tags ?? {},
    queue: { limit: 5, group: (input) => input.group ?? "", priority: (input) => input.priority ?? 0 },
  });
}

/** The gateway is on a node that does not host the kind, and so cannot know its options. */
async function openJobs(): Promise<Site> {
  const site = new Site();
  await site.start("b", { kinds: () => ({}) }, hostJobs);
  await site.start("a", {
    limits: { frameBytes: 2_000_000 },
    kinds: ({ expose, accept }) => ({ job: expose(Jobs, { allow: () => true, start: accept(schema(() => true)) }) }),
  }, () => {});
  return site;
}

Deno.test("the gateway refuses a start with invalid tags, group or priority, and leaves the key unused", async () => {
  await using site = await openJobs();
  const job = site.page("ada").at("job", "1");
  const many = Object.fromEntries(Array.from({ length: 33 }, (_, n) => [n, ""]));
  const tags = [{ a: "x".repeat(257) }, { a: "\0" }, { a: "\ud800" }, { ["x".repeat(65)]: "" }, { a: 1 }, many];
  const inputs = [...tags.map((tags) => ({ tags })), { group: {} }, { priority: "high" }];
  for (const input of inputs) {
    const { outcome, message } = await site.error(job.start(input as never));
    assertEquals([outcome, message.includes("invalid tag, group or priority")], ["refused", true]);
  }
  assertEquals(site.reports.length, inputs.length);
  assertStringIncludes(`${site.reports[0]!.error}`, 'Cannot use 257 characters as the tag "a"');

  const put = (input: unknown) => site.http("PUT", "job/2", JSON.stringify(input), { "idempotency-key": "1" });
  assertEquals([(await put(inputs[0])).status, (await put(inputs[0])).status], [400, 400]);

  const largest = { tags: { a: "x".repeat(256) }, group: "\0\ud800".repeat(5_000) };
  assertEquals(await site.run(job.start(largest as never)), true);
  assertEquals(await site.run(site.entities.at(Jobs, "1").result()), "done");
  assertEquals(await site.run(job.start(inputs[0] as never)), false);
});

Deno.test("a server-side start with invalid tags, or a throwing option callback, holds the workflow and keeps its input", async () => {
  await using site = await openJobs();
  await site.run(site.entities.at(Jobs, "1").start({ tags: { a: "\0" } }));
  await site.run(site.page("ada").at("job", "2").start({ isBroken: true } as never));
  await site.clock.advance(1_000);
  for (const key of ["1", "2"]) assertEquals((await site.run(site.entities.at(Jobs, key).status())).kind, "held");
});

Deno.test("the gateway refuses a key that is too long for its workflow's output, under any exposed name", async () => {
  const allow = () => true;
  await using site = await Site.open({
    kinds: ({ expose, accept }) => ({
      start: expose(Answers, { allow, start: accept(schema<string>(() => true)) }),
      read: expose(Answers, { allow, output: true }),
    }),
  });
  const page = site.page("ada");
  const longest = "k".repeat(999 - Answers.name.length);
  const { outcome, message } = await site.error(page.at("start", `${longest}k`).start("Why?" as never));
  assertEquals([outcome, message], ["refused", "The key is too long for a workflow with an output"]);
  await site.run(page.at("start", longest).start("Why?" as never));
  const items = collect(page.at("read", longest).output());
  await site.clock.advance(1_000);
  assertEquals(items.at(-1).type, "wrote");
});

Deno.test("a value that is too large to be stored is refused, also if the server has made it so", async () => {
  const allow = () => true;
  await using site = await Site.open({
    kinds: ({ expose, accept }) => {
      const size = schema<{ length: number }>(() => true);
      const say = accept(size, ({ length }) => ({ user: "", text: "x".repeat(length) }));
      return {
        room: expose(Rooms, { allow, send: { say } }),
        answer: expose(Answers, { allow, start: accept(size, ({ length }) => "x".repeat(length)), send: { say } }),
      };
    },
  });
  const status = async (method: string, path: string, length: number) =>
    (await site.http(method, path, JSON.stringify({ type: "say", length }))).status;
  assertEquals(await status("PUT", "answer/1", 2 ** 20), 413);
  assertEquals(await status("POST", "answer/1", 2 ** 20), 413);
  assertEquals(await status("POST", "room/1", 2 ** 24), 413);
  assertEquals(site.reports.length, 3);
});
