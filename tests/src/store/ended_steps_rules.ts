// Checks on each database that stored replies to a workflow's steps are purged only once no retry can need them.

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem, ask, Rejection, tell } from "../../../mod.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  type StepContext,
  workflow,
} from "../../../src/durable/mod.ts";
import { backendOf } from "../../../src/store/store.ts";
import { sharedStoreOf } from "../durable/engines.ts";
import { until } from "../../support/patience.ts";
import type { Database } from "./compaction_rules.ts";

const HOUR = 3_600_000;

class User extends DurableMethodActor<{ moves: number }> {
  async move(): Promise<string> {
    // The delay makes a tell finish after the step that sent it has ended.
    await delay(20);
    return `Secret Lane ${++this.state.moves}`;
  }
  moves(): number {
    return this.state.moves;
  }
  close(_: object, ctx: DurableContextOf<User>): void {
    ctx.delete();
  }
}
const Users = entity<User>("user");

/** The input selects the behaviour of the step or its undo, and is part of the user's key. */
const Moves = workflow("move", async (how: string, { step }) => {
  const move = async ({ at, attempt }: StepContext) => {
    if (how === "nothing") return;
    await (how.includes("tell") ? tell : ask)(at(Users, `secret ${how}`)).move();
    if (how !== "tell" && attempt === 1) throw new Error("503");
  };
  const backoff = () => how === "retried tell" ? 1 : HOUR;
  if (!how.startsWith("undo")) return void await Promise.all([step("move", move, { backoff }), step("log", () => {})]);
  await step("prepare", () => {}, { undo: (_, ctx) => move(ctx), backoff });
  throw new Rejection("No");
});

async function open(store: Database) {
  const system = new ActorSystem({ onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store });
  entities.host(Users, () => new User({ moves: 0 }));
  entities.host(Moves, { rerun: "wait" });
  const user = (how: string) => ask(entities.at(Users, `secret ${how}`));
  const move = (key: string) => entities.at(Moves, key);
  const backsOff = (key: string) => until(async () => (await move(key).status()).retryAt);
  return {
    user,
    move,
    backsOff,
    start: async (how: string) => {
      await move(how).start(how);
      await (how.endsWith("tell") ? move(how).result().then(() => user(how).moves()) : backsOff(how));
      return move(how);
    },
    sweepAfter: async (hours: number) => {
      await (backendOf(store).exclusive ?? sharedStoreOf(store)).tidy(Date.now() + hours * HOUR);
      await store.compact({ onlyDeleted: true });
    },
    [Symbol.asyncDispose]: () => entities.close().then(() => system.shutdown()),
  };
}

/** The checks, by test name. `stored` returns the whole content of the database as text. */
export const ENDED_STEPS_RULES: Record<string, (store: Database, stored: () => Promise<string>) => Promise<void>> = {
  "a deleted actor leaves no stored replies for steps that called it, however they ended": async (store, stored) => {
    const ways = ["tell", "retried tell", "cancelled", "skipped", "terminated", "undo terminated", "rerun", "forked"];
    {
      await using earlier = await open(store);
      await Promise.all(ways.map(earlier.start));
    }
    await using shop = await open(store);
    await shop.move("cancelled").cancel();
    await shop.move("skipped").skip("move");
    for (const how of ways.slice(4)) await shop.move(how).terminate();
    await shop.move("rerun").start("nothing");
    await shop.move("forked").fork("fork");
    await shop.backsOff("fork");
    await shop.move("fork").retry();
    for (const how of [...ways, "fork"]) await Promise.allSettled([shop.move(how).result()]);
    for (const how of [...ways, "fork"]) await Promise.all([shop.move(how).delete(), shop.user(how).close()]);
    await shop.sweepAfter(23);
    assert((await stored()).includes("secret retried tell"), "A late duplicate still finds its reply");
    await shop.sweepAfter(25);
    assertEquals((await stored()).match(/secret [a-z ]+|Secret Lane|ended-step/g), null);
  },

  "a step's call is still deduplicated after other steps end and its fork's original is deleted": async (store) => {
    {
      await using shop = await open(store);
      await Promise.all(["tell", "waiting"].map(shop.start));
      const original = await shop.start("tell, forked");
      await original.terminate();
      await shop.sweepAfter(1_000);
      for (const key of ["first", "second"]) await original.fork(key, { from: "log" }).then(() => shop.backsOff(key));
      await original.delete();
      await shop.move("first").skip("move");
      await shop.sweepAfter(1_000);
    }
    // An actor that stays loaded remembers its replies.
    await using shop = await open(store);
    for (const key of ["waiting", "second"]) await shop.move(key).retry().then(() => shop.move(key).result());
    assertEquals([await shop.user("waiting").moves(), await shop.user("tell, forked").moves()], [1, 1]);
  },
};
