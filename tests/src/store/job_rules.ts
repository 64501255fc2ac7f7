// What queues rely on, for every store: the rules of `JobStore`.

import { assertEquals } from "@std/assert";
import { takeCensus } from "../../../src/workflow/queue/census.ts";
import { FIRST_HEAD } from "../../../src/workflow/queue/lane.ts";
import {
  compareJobs,
  JOB_STATES,
  type JobCounts,
  type JobRead,
  type JobRow,
  NO_JOBS,
} from "../../../src/store/jobs.ts";
import type { ExclusiveStore } from "../../../src/store/store.ts";
import type { Turn } from "../../../src/store/turn.ts";
import { batch, state, turn, Writer } from "../durable/engines.ts";

/** The contract tests of `JobStore`: each rule and its check. */
export const JOB_RULES: [sentence: string, check: (engine: ExclusiveStore) => Promise<void>][] = [];

function rule(...rule: typeof JOB_RULES[number]): void {
  JOB_RULES.push(rule);
}

/** A turn that writes the row of a job of the kind "k". */
export function jobTurn(key: string, fields: Partial<JobRow> = {}): Turn {
  return turn(`k/${key}`, { job: { state: "waiting", group: "", priority: 0, run: 1, version: 1, ...fields } });
}

async function keysOf(read: JobRead): Promise<string> {
  return (await read).toSorted(compareJobs).map(({ key }) => key).join(" ");
}

rule("A store keeps every field of a job, whatever characters its names have", async (engine) => {
  const name = 'a\t\n\0\ud800"\\{,}é';
  const job = {
    ...{ state: "ready", group: name, priority: -1 / 3, place: 5, since: 4, run: 1.8e12, version: 7 } as const,
    ...{ lender: name, groupLender: "", isRated: true, isDismissed: true } as const,
  } as const;
  await (await Writer.of(engine)).write(jobTurn("deleted\tgrant\nterm", job));
  const [found] = await engine.jobsOfGroups("k", ["ready"], [name], 1);
  assertEquals(found, { ...job, key: "deleted\tgrant\nterm", serial: found!.serial });
});

rule("A job keeps its position until it is deleted, runs again or ends its delay", async (engine) => {
  const writer = await Writer.of(engine);
  const order = (limit = 9) => keysOf(engine.jobsOfGroups("k", ["waiting"], ["", "other"], limit));
  await writer.write(jobTurn("late", { state: "delayed" }), ...[..."dcba"].map((key) => jobTurn(key)));
  await writer.write(jobTurn("d", { state: "working" }), jobTurn("low", { priority: 1e300 }), jobTurn("late"));
  await writer.write(jobTurn("d", { version: 3 }), jobTurn("c", { run: 2 }), turn("k/b", { job: null }));
  await writer.write(jobTurn("top", { priority: -1e308 }));
  assertEquals([await order(), await order(2)], ["top d a late c low", "top d"]);
  assertEquals((await engine.jobsInStates("k", ["waiting", "idle"], 4)).length, 4);
  assertEquals(await engine.jobsInStates("other", ["waiting"], 4), []);
});

rule("A store lists each priority and group once, and finds the first sharer of each lender", async (engine) => {
  await (await Writer.of(engine)).write(
    jobTurn("1", { group: "b", lender: "p", state: "working" }),
    jobTurn("2", { group: "b", lender: "p", priority: 0.1 }),
    jobTurn("3", { group: "b", lender: "p", groupLender: "q" }),
    jobTurn("4", { group: "b", lender: "q" }),
    jobTurn("5", { group: "a", priority: 0.1 }),
    jobTurn("6", { group: "a", priority: -1e308 }),
    jobTurn("7", { group: "c", state: "ready" }),
  );
  const heads = await engine.jobHeads("k", "waiting", FIRST_HEAD, 3);
  assertEquals(heads, [{ priority: -1e308, group: "a" }, { priority: 0, group: "b" }, { priority: 0.1, group: "a" }]);
  assertEquals(await engine.jobHeads("k", "waiting", heads[2]!, 3), [{ priority: 0.1, group: "b" }]);
  assertEquals(await engine.jobHeads("k", "waiting", { priority: 0.1, group: undefined }, 1), [heads[2]!]);
  assertEquals(await keysOf(engine.readyJobsAbove("k", -1, ["b", "c"], 5)), "7");
  assertEquals(await keysOf(engine.readyJobsAbove("k", 0, ["c"], 5)), "");
  assertEquals(await engine.kindsWithJobs(["other", "k"], ["working", "ready"]), ["k"]);
  assertEquals(await engine.kindsWithJobs(["k"], ["aside"]), []);
  assertEquals(await keysOf(engine.sharers("k", "lender", ["p", "q", "r"])), "3 4");
  assertEquals(await keysOf(engine.sharers("k", "groupLender", ["p", "q"])), "3");
});

rule("A census has the totals, and the groups that are named, largest or oldest", async (engine) => {
  const [scope, none, lenders] = [{ store: engine, kind: "k" }, NO_JOBS, new Set(["4"])];
  const request = { named: ["named", "absent"], largest: 1, oldest: 1 };
  assertEquals(await takeCensus(scope, request), { total: none, groupCount: 0, groups: new Map() });
  await (await Writer.of(engine)).write(
    jobTurn("1", { group: "large", run: 9 }),
    jobTurn("2", { group: "large", run: 8, state: "new" }),
    jobTurn("3", { group: "old", state: "ready", since: 3 }),
    jobTurn("4", { group: "named", state: "idle" }),
    jobTurn("5", { group: "named", state: "working", lender: "4", groupLender: "4" }),
    jobTurn("6", { group: "other", state: "aside", run: 7 }),
    jobTurn("7", { group: "later", state: "delayed" }),
  );
  const large = { ...none, waiting: 2, since: 8 };
  assertEquals(await takeCensus(scope, request), {
    total: { delayed: 1, waiting: 2, working: 1, idle: 1, ready: 1, aside: 1, lenders, since: 3 },
    groupCount: 5,
    groups: new Map<string, JobCounts>([
      ["large", large],
      ["old", { ...none, ready: 1, since: 3 }],
      ["named", { ...none, idle: 1, working: 1, lenders }],
    ]),
  });
  assertEquals((await takeCensus({ ...scope, group: "large" }, request)).groups, new Map([["large", large]]));
});

rule("A census in small pages is the same as one in a single page", async (store) => {
  const jobs = Array.from({ length: 90 }, (_, n) =>
    jobTurn(`${n}`, {
      state: JOB_STATES[n % 7]!,
      group: n < 40 ? "crowded" : `é"${n % 13}`,
      priority: [-Number.MAX_VALUE, 1 / 3, 1 / 3, 1e300][n % 4]!,
      place: n % 7 === 5 ? n % 3 : undefined,
      run: 1_000 - n,
      ...n % 2 === 0 && { lender: `${n % 3},`, groupLender: `${n % 5}` },
    }));
  await (await Writer.of(store)).write(...jobs);
  for (const group of [undefined, "crowded", 'é"3']) {
    const request = { named: [group ?? 'é"7'], largest: 1, oldest: 3 };
    const whole = await takeCensus({ store, kind: "k", group }, request);
    assertEquals(whole.groupCount, group === undefined ? 14 : 1);
    for (const pageSize of [1, 4]) {
      const { total, groupCount, groups } = await takeCensus({ store, kind: "k", group, pageSize }, request);
      assertEquals([total, groupCount], [whole.total, whole.groupCount]);
      for (const [name, counts] of whole.groups) assertEquals(groups.get(name), counts);
    }
  }
});

rule("A store refuses a grant from any term but the latest", async (engine) => {
  let claim = await engine.claim();
  const commit = async (one: Turn) => {
    const { kind } = await engine.commit(claim, batch(claim, one));
    if (kind === "stored") claim = { ...claim, position: claim.position + 1 };
    return kind;
  };
  const begin = (id: string) => commit(turn("k/queue", { term: { kind: "k", id } }));
  const grant = (id: string) => commit(Object.assign(jobTurn(id, { state: "working" }), { grant: { kind: "k", id } }));
  const outcomes = [await grant("1"), await begin("2"), await grant("2"), await begin("3"), await grant("2")];
  assertEquals(outcomes, ["duplicate", "stored", "stored", "stored", "duplicate"]);
  assertEquals(await keysOf(engine.jobsInStates("k", ["working"], 9)), "2");
});

rule("A store refuses the first turn of an actor that has a state, or the tombstone of one", async (engine) => {
  const writer = await Writer.of(engine);
  const first = (key: string) => Object.assign(jobTurn(key), { isFirst: true, state: state(`"${key}"`) });
  await writer.write(turn("k/used", { state: state("1") }), turn("k/deleted", { state: state("", 2) }));
  assertEquals(await writer.write(first("a"), first("used")), "duplicate");
  assertEquals(await writer.write(first("deleted"), first("b")), "duplicate");
  assertEquals(await writer.write(first("c"), turn("k/used", { state: state("2") })), "stored");
  const texts = await Promise.all(["a", "used", "c"].map(async (key) => (await engine.load(`k/${key}`)).state?.text));
  assertEquals([texts, await keysOf(engine.jobsInStates("k", ["waiting"], 9))], [[undefined, "2", '"c"'], "c"]);
});
