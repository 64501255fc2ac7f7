// Messages and deadlines reach code in the order in which they happened, and a finished race keeps its winner.

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, type Job, live, newWorld, type Note, outcomeOf } from "../jobs.ts";

type Context = Parameters<Code>[1];
const END = 1_000;

const WAITS: Record<string, (ctx: Context) => Promise<Note | void>> = {
  "sleep first": ({ race, receive, sleepUntil }) => race([() => sleepUntil(END), () => receive("note")]),
  "receive first": ({ race, receive, sleepUntil }) => race([() => receive("note"), () => sleepUntil(END)]),
  "relative sleep": ({ race, receive, sleep }) => race([() => receive("note"), () => sleep(END - Date.now())]),
  "timeout": ({ receive }) => receive("note", { timeout: END - Date.now() }),
};

async function sendAt(job: Job, clock: ManualClock, times: number[]): Promise<void> {
  for (const time of times) {
    await clock.advance(time - clock.now());
    await job.send({ type: "note", text: `${time}` });
  }
}

/** The bids that an auction takes if it falls behind in this way. */
function bidsOf(wait: string, how: string, forgets: boolean): Promise<unknown> {
  const clock = new ManualClock();
  const code: Code = async (input, ctx) => {
    const bids = Array.isArray(input) ? input : [];
    for (let bid; (bid = await WAITS[wait]!(ctx));) {
      bids.push(bid.text);
      await ctx.step("record", () => how === "pause" ? undefined : delay(clock, 5_000));
      if (how === "again") await ctx.again(bids);
    }
    return bids;
  };
  return live(code, async (job) => {
    await job.start(1);
    await clock.advance(10);
    if (how === "pause") await job.pause();
    await sendAt(job, clock, [100, 200, END - 1, END + 1, 2_000]);
    if (how === "pause") await job.resume();
    await clock.advance(60_000);
    return await job.result();
  }, { clock, store: new AuditedStore({ forgets }) });
}

for (const wait of Object.keys(WAITS)) {
  test(`a wait that starts late receives only messages sent before its deadline (${wait})`, async () => {
    for (const how of ["slow step", "pause", "again"]) {
      for (const forgets of [true, false]) {
        assertEquals([how, await bidsOf(wait, how, forgets)], [how, ["100", "200", "999"]]);
      }
    }
  });
}

test("overdue deadlines and queued messages reach a workflow in chronological order", async () => {
  const code: Code = async (_, { receive, sleep, sleepUntil }) => {
    await sleep(5_000);
    const order: string[] = [];
    const tick = async (time: number) => order.push(await sleepUntil(time).then(() => `tick ${time}`));
    const listen = async () => {
      for (let n = 0; n < 3; n++) order.push((await receive("note")).text);
    };
    await Promise.all([tick(600), tick(200), tick(400), listen()]);
    return order;
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await sendAt(job, clock, [100, 300, 700]);
    await clock.advance(10_000);
    assertEquals(await job.result(), ["100", "tick 200", "300", "tick 400", "tick 600", "700"]);
  });
});

test("a message that has missed a deadline is there for the next receive", async () => {
  const code: Code = async (_, { receive, sleep }) => {
    await sleep(5_000);
    return [await receive("note", { timeout: END - Date.now() }) ?? "none", await receive("note", { timeout: 0 })];
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await sendAt(job, clock, [2_000]);
    await clock.advance(10_000);
    assertEquals(await job.result(), ["none", { type: "note", text: "2000" }]);
  });
});

test("code that gives a finished race another winner is held, and code that keeps the winner goes on", async () => {
  const world = newWorld();
  const codeWith = (added: (() => unknown)[]): Code => async (_, { race, receive, sleep, step }) => {
    const winner = await race([() => step("book", () => "hotel"), () => sleep(END), ...added]);
    await receive("note");
    return winner;
  };
  await live(codeWith([]), (job, clock) => job.start(1).then(() => clock.advance(10)), world);
  await live(codeWith([() => "cached"]), async (job, clock) => {
    await sendAt(job, clock, [20]);
    await clock.advance(10);
    assertStringIncludes((await job.status()).error!, 'index 2 win "race", which index 0 has won');
  }, world);
  await live(codeWith([() => new Promise(() => {})]), async (job, clock) => {
    await clock.advance(10);
    assertEquals(await job.result(), "hotel");
  }, world);
});

test("a function that a deployment adds to a pending race may win it", async () => {
  const world = newWorld();
  const codeWith = (added: (() => unknown)[]): Code => async (_, { race, receive, sleep }) => {
    const winner = await race([() => sleep(END), ...added]);
    await receive("note");
    return winner;
  };
  await live(codeWith([]), (job, clock) => job.start(1).then(() => clock.advance(10)), world);
  await live(codeWith([() => "cached"]), async (job, clock) => {
    await sendAt(job, clock, [20]);
    await clock.advance(10);
    assertEquals(await job.result(), "cached");
  }, world);
});

test("the error for a circular result is short, and gives its reason", async () => {
  const node: Record<string, unknown> = {};
  node["parents"] = [node];
  const outcome = await outcomeOf((_, { step }) => step("load", () => node));
  assertStringIncludes(outcome, "parents[0].parents[0].parents…[0] is 1000 levels deep, or in a circle");
  assert(outcome.length < 500);
});

test("a fork reruns a race that was still pending at the fork point", async () => {
  let isFixed = false;
  const clock = new ManualClock();
  const code: Code = async (_, { race, sleep, step }) => {
    let isChecked = false;
    const slow = step("slow", () => delay(clock, 100));
    // The fork gets the result of the slow step before it runs the check again.
    const racing = race([
      () => slow.then(() => isChecked ? undefined : sleep(END)),
      () => slow.then(() => isChecked ? sleep(END) : undefined),
    ]);
    await sleep(10);
    await step("check", () => {});
    isChecked = true;
    await racing;
    return await step("end", () => isFixed ? "done" : Promise.reject(new Rejection("No")));
  };
  await live(code, async (job, _, entities) => {
    await job.start(1);
    await clock.advance(500);
    isFixed = true;
    await job.fork("b", { from: "check" });
    await clock.advance(5_000);
    assertEquals(await at(entities, "b").result(), "done");
  }, { clock });
});
