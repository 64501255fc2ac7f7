/**
 * Random starts, cancels and pauses of two keys that run again, with a kill at every commit.
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { type Entities, workflow, type WorkflowContext } from "../../../src/durable/mod.ts";
import { killEverywhere } from "../../support/audited.ts";
import { isLong } from "../../support/long.ts";
import { asyncProperty, type Property } from "../property.ts";

const KEYS = ["a", "b"] as const;

const SCRIPTS = fc.record({
  rerun: fc.constantFrom("skip", "wait", "replace", "send"),
  delay: fc.constantFrom(0, 100),
  queue: fc.constantFrom(undefined, { limit: 1 }, { rate: { count: 1, per: 150 } }),
  acts: fc.array(
    fc.record({
      verb: fc.constantFrom("start", "start", "start", "start", "cancel", "pause", "resume"),
      key: fc.constantFrom("a", ...KEYS),
      thenMs: fc.constantFrom(0, 0, 50, 100, 400),
    }),
    { minLength: 2, maxLength: 7 },
  ),
});

type Script = typeof SCRIPTS extends fc.Arbitrary<infer T> ? T : never;

/** The input of a start. `id` is its place in the script. */
interface Edit {
  readonly type: "edit";
  readonly id: number;
  readonly sentAt: number;
}

interface Effect {
  readonly key: string;
  readonly what: "lock" | "unlock" | "save";
  readonly ids: readonly number[];
}

/** Plays a script, and adds its effects by their idempotency keys. */
async function play({ acts, ...options }: Script, entities: Entities, effects: Map<string, Effect>): Promise<void> {
  const Jobs = workflow("job", async (edit: Edit, { key, step, sleep, receive }: WorkflowContext<Edit, Edit>) => {
    const ids = [edit.id];
    const effect = (what: Effect["what"], id: string) => void effects.set(what + id, { key, what, ids: [...ids] });
    assert(Date.now() >= edit.sentAt + options.delay, "It has begun early");
    await step("lock", (s) => effect("lock", s.idempotencyKey), { undo: (_, s) => effect("unlock", s.idempotencyKey) });
    const more = await receive("edit", { timeout: 50 });
    if (more !== undefined) ids.push(more.id);
    await sleep(50);
    await step("save", (s) => effect("save", s.idempotencyKey));
  });
  const Users = workflow("user", async (_: void, { start, cancel, step, sleep }) => {
    for (const [id, { verb, key, thenMs }] of acts.entries()) {
      if (verb === "start") await start(Jobs, key, { type: "edit", id, sentAt: Date.now() });
      else if (verb === "cancel") await cancel(Jobs, key);
      else await step(verb, () => entities.at(Jobs, key)[verb]());
      if (thenMs > 0) await sleep(thenMs);
    }
    await sleep(60_000);
    for (const key of KEYS) await step("resume", () => entities.at(Jobs, key).resume());
    await sleep(60_000);
  });
  entities.host(Jobs, { ...options, maxSteps: 1 });
  entities.host(Users);
  await entities.at(Users, "u").start();
  await entities.at(Users, "u").result();
  for (const status of ["running", "undoing", "held"] as const) assertEquals(await entities.count(Jobs, { status }), 0);
  if (options.queue === undefined) return;
  const { running, waiting } = await entities.queue(Jobs);
  assertEquals([running, waiting], [0, 0], "The queue has kept a member");
}

function checkKey({ rerun, acts }: Script, key: string, all: readonly Effect[]): void {
  const effects = all.filter((effect) => effect.key === key);
  const runs = effects.map(({ ids }) => ids[0]!);
  assertEquals(runs, runs.toSorted(), "Runs overlap, or are out of order");
  for (const run of new Set(runs)) {
    const own = effects.filter(({ ids }) => ids[0] === run).map(({ what }) => what).join(" ");
    assert(/^(lock save|lock unlock|lock save unlock|lock unlock save|unlock)$/.test(own), `Run ${run}: ${own}`);
  }
  const saved = effects.flatMap(({ what, ids }) => what === "save" ? ids : []);
  const cancelledAt = acts.findLastIndex((act) => act.key === key && act.verb === "cancel");
  const starts = acts.flatMap((act, id) => act.key === key && act.verb === "start" && id > cancelledAt ? id : []);
  const owed = rerun === "send" ? starts : rerun === "skip" ? starts.slice(0, 1) : starts.slice(-1);
  assertEquals(saved.filter((id) => owed.includes(id)), owed, "A start is lost or repeated");
}

export const RERUNS: Property = asyncProperty(
  "runs of one key never overlap, repeat or start early, and no start that the rerun policy accepts is lost",
  50,
  SCRIPTS,
  async (script) => {
    const effects = new Map<string, Effect>();
    await killEverywhere(
      {
        before: () => effects.clear(),
        run: (entities) => play(script, entities, effects),
        after: () => KEYS.forEach((key) => checkKey(script, key, [...effects.values()])),
      },
      { maxPoints: isLong ? Infinity : 3 },
    );
  },
);
