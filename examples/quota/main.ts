/**
 * A quota: two kinds of jobs share a provider's limits on requests and tokens. The program runs in virtual time.
 *
 * Run it, without any permission:
 *
 *     deno run examples/quota/main.ts
 *
 * It prints:
 *
 *     Minute 0: a summary uses 600 tokens
 *     Minute 0: a translation uses 300 tokens
 *     Minute 1: a summary uses 600 tokens
 *     Minute 1: a translation uses 300 tokens
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { hostQuotas, takeQuota } from "./quota.ts";

const clock = new ManualClock();
await using system = new ActorSystem({ clock });
await using entities = await Entities.open(system, { store: new MemoryStore() });
hostQuotas(entities, [
  { unit: "requests", count: 10, per: 60_000 },
  { unit: "tokens", count: 1_000, per: 60_000 },
  { unit: "tokens", count: 20_000, per: 3_600_000 },
]);

async function callModel(purpose: string, tokens: number, signal: AbortSignal): Promise<void> {
  await takeQuota(entities, "model", { cost: { requests: 1, tokens }, signal });
  console.log(`Minute ${Math.floor(clock.now() / 60_000)}: ${purpose} uses ${tokens} tokens`);
}

// With `abortOnCancel`, a cancelled job stops waiting for the quota.
const Summaries = workflow("summary", async (tokens: number, { step }) => {
  await step("summarize", ({ signal }) => callModel("a summary", tokens, signal), { abortOnCancel: true });
});
const Translations = workflow("translation", async (tokens: number, { step }) => {
  await step("translate", ({ signal }) => callModel("a translation", tokens, signal), { abortOnCancel: true });
});
// The queues bound the number of jobs that poll the quota.
entities.host(Summaries, { queue: { concurrency: 5 } });
entities.host(Translations, { queue: { concurrency: 5 } });

for (const key of ["a", "b"]) {
  await entities.at(Summaries, key).start(600);
  await clock.advance(1_000);
  await entities.at(Translations, key).start(300);
  await clock.advance(1_000);
}
await clock.advance(120_000);
