// The rate of short jobs when each call of the store takes a few milliseconds.

import { assertLess } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { at, delay, Jobs } from "../jobs.ts";
import { awaitEnds, fill, keysUpTo, play } from "./distant.ts";

/** Drains a backlog, and returns the time for each job, including the urgent ones that arrive meanwhile. */
function msPerJob(urgentEveryMs: number | undefined): Promise<number> {
  return play(async ({ entities, clock }) => {
    let sent = 0;
    const send = () => delay(clock, 1).then(() => void sent++);
    const priority = (input: unknown) => input === "urgent" ? -1 : 0;
    entities.host(Jobs, (_, { step }) => step("send", send), { queue: { concurrency: 2, priority } });
    const keys = keysUpTo(100);
    await fill(entities, keys);
    await entities.resumeQueue(Jobs);
    const since = clock.now();
    while (urgentEveryMs !== undefined && sent < keys.length / 2) {
      await at(entities, `urgent ${clock.now()}`).start("urgent");
      await delay(clock, urgentEveryMs);
    }
    await awaitEnds(entities, keys);
    return (clock.now() - since) / sent;
  });
}

test("urgent jobs that move ahead cost a backlog of short jobs less than a quarter of its rate", async () => {
  assertLess(await msPerJob(50), await msPerJob(undefined) / 0.75);
});

test("a backlog under a limit of 50 needs about two commits for each 50 jobs", async () => {
  let commits = 0;
  const store = interceptedStore(new MemoryStore({ forgets: false }), { commit: (commit) => (commits++, commit()) });
  await play(async ({ entities }) => {
    entities.host(Jobs, (_, { step }) => step("send", () => {}), { queue: { limit: 50 } });
    const keys = keysUpTo(500);
    await entities.pauseQueue(Jobs);
    await Promise.all(keys.map((key) => at(entities, key).start(key)));
    commits = 0;
    await entities.resumeQueue(Jobs);
    await awaitEnds(entities, keys);
    assertLess(commits / keys.length, 0.06);
  }, { store: store as MemoryStore });
});
