// A missing `await` that loses work holds the workflow, before any caller has its result.

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, Counters, delay, type Job, Jobs, live, newWorld } from "../jobs.ts";

const MINUTE = 60_000;

interface Helpers {
  /** A step that takes a minute, and has an undo. */
  does(name: string): Promise<void>;
  /** A step that is refused after a minute. */
  refuses(name: string): Promise<void>;
  /** A child that does one step after ten minutes. */
  child(): Promise<unknown>;
}

type Story = (ctx: Parameters<Code>[1] & Helpers) => unknown;

const nothing = (): void => {};

function codeOf(story: Story, clock: ManualClock, effects: string[]): Code {
  return async (input, ctx) => {
    const does: Helpers["does"] = (name) =>
      ctx.step(name, () => delay(clock, MINUTE).then(() => void effects.push(name)), {
        undo: () => effects.push(`-${name}`),
      });
    const refuses: Helpers["refuses"] = (name) =>
      ctx.step(name, () => delay(clock, MINUTE).then(() => Promise.reject(new Rejection("No"))));
    if (input === "second round") return "ok";
    if (input === "child") return await ctx.sleep(10 * MINUTE).then(() => does("child"));
    await story({ ...ctx, does, refuses, child: () => ctx.call(Jobs, "child", "child") });
    return "ok";
  };
}

interface Outcome {
  readonly kind: string;
  readonly error: string | undefined;
  /** After how many minutes a caller has got the result. */
  readonly resultAt: number | undefined;
}

async function watch(job: Job, clock: ManualClock): Promise<Outcome> {
  const start = clock.now();
  let resultAt: number | undefined;
  job.result({ timeout: Infinity }).then(() => resultAt = Math.round((clock.now() - start) / MINUTE), nothing);
  await clock.advance(30 * MINUTE);
  const { kind, error } = await job.status();
  return { kind, error, resultAt };
}

/** Plays a story on a store that forces a replay after each turn, and on one that does not. */
async function play(story: Story): Promise<Outcome> {
  const outcomes: Outcome[] = [];
  for (const forgets of [true, false]) {
    const clock = new ManualClock();
    await live(codeOf(story, clock, []), async (job) => {
      await job.start(1);
      outcomes.push(await watch(job, clock));
    }, { clock, store: new AuditedStore({ forgets }) });
  }
  assertEquals(outcomes[0], outcomes[1]);
  return outcomes[0]!;
}

const LOSSES: Record<string, [Story, RegExp]> = {
  "a step is refused after the return": [
    ({ refuses }) => void refuses("ship"),
    /^its code does not await or catch the step "ship", which was refused: No$/,
  ],
  "a step fails after the return": [({ step }) => void step("ship", () => Promise.reject(new Error("Down"))), /"ship"/],
  "a step was refused before a return that leaves a shield": [async ({ refuses, shield, sleep }) => {
    refuses("ship");
    await sleep(2 * MINUTE);
    shield(() => sleep(MINUTE));
  }, /"ship"/],
  "a step is refused after again()": [({ again, refuses }) => {
    refuses("ship");
    return again("second round");
  }, /"ship"/],
  "forEach() asks for a second step": [
    ({ does }) => ["pen", "ink"].forEach((item) => does(item).then(() => does("ship"))),
    /^its code has ended without awaiting "ship": await it, or put it into shield\(\)\. If it need not finish, catch/,
  ],
  "a step that began before a race is refused": [async ({ refuses, sleep }) => {
    refuses("ship");
    await Promise.race([sleep(1), sleep(2)]);
  }, /"ship"/],
  "a step is dropped beside a race of async functions": [async ({ does, sleep }) => {
    await Promise.race([(async () => await sleep(1))()]);
    does("charge").then(() => does("ship"));
  }, /"ship"/],
  "a step follows a tell": [
    ({ does, tell }) => void tell(Counters, "a", { type: "add", n: 1 }).then(() => does("ship")),
    /"ship"/,
  ],
  "a step follows a sleep": [
    ({ does, sleep }) => void sleep(MINUTE).then(() => does("ship")),
    /^its code has ended without awaiting "sleep": await it, or put it into shield\(\)\. If it need not finish, catch/,
  ],
  "a sleep follows a step": [({ does, sleep }) => void does("charge").then(() => sleep(MINUTE)), /"sleep"/],
  "a step follows a sleep that is cleaned up after": [
    ({ does, shield, sleep }) =>
      void sleep(MINUTE).then(() => does("ship")).finally(() => shield(() => does("unlock"))),
    /"sleep"/,
  ],
  "a step follows two sleeps": [
    ({ does, sleep }) => void sleep(MINUTE).then(() => sleep(MINUTE)).then(() => does("ship")),
    /"sleep"/,
  ],
  "a step follows a sleep and a running step together": [
    ({ does, sleep }) => void Promise.all([does("charge"), sleep(2 * MINUTE)]).then(() => does("ship")),
    /"sleep"/,
  ],
  "a step follows a sleep and then a running step": [({ does, sleep }) => {
    const charge = does("charge");
    sleep(MINUTE).then(() => charge).then(() => does("ship"));
  }, /"sleep"/],
  "a step follows a sleep and then the loser of a race": [async ({ does, sleep }) => {
    const charge = does("charge");
    sleep(MINUTE).then(async () => await charge).then(() => does("ship"));
    await Promise.race([charge, sleep(1)]);
  }, /"sleep"/],
  "a step follows only if a running step beats a sleep": [({ does, sleep }) => {
    Promise.race([does("charge").then(() => true), sleep(5 * MINUTE)]).then((isPaid) => isPaid && does("ship"));
  }, /"sleep"/],
  "a step follows a sleep and a tell": [({ does, sleep, tell }) => {
    const told = tell(Counters, "a", { type: "add", n: 1 });
    sleep(MINUTE).then(() => void told.then(() => does("ship")));
  }, /"sleep"/],
  "a step follows a sleep and a map()": [({ does, map, sleep }) => {
    Promise.all([map(["pen"], does).catch(nothing), sleep(MINUTE)]).then(() => does("ship"));
  }, /"sleep"/],
  "again() follows a sleep": [({ again, sleep }) => void sleep(MINUTE).then(() => again("second round")), /"sleep"/],
  "again() follows a step": [({ again, does }) => void does("poll").then(() => again("second round")), /"again\(\)"/],
  "a shielded step follows a sleep": [
    ({ does, shield, sleep }) => void sleep(MINUTE).then(() => shield(() => does("ship"))),
    /"sleep"/,
  ],
  "a shielded sleep and a step follow a sleep": [
    ({ does, shield, sleep }) => void sleep(MINUTE).then(() => shield(() => sleep(MINUTE).then(() => does("ship")))),
    /"sleep"/,
  ],
  "a caught step follows a sleep, beside a race of async functions": [async ({ does, sleep }) => {
    await Promise.race([(async () => await sleep(1))()]);
    sleep(MINUTE).then(() => does("ship").catch(nothing));
  }, /"sleep#2"/],
  "a running child is beside a sleep that nothing follows": [async ({ child, sleep }) => {
    sleep(20 * MINUTE).then(nothing);
    child();
    await sleep(MINUTE);
  }, /without awaiting "call job\/child"/],
  "a child has not begun": [({ child }) => void child(), /without awaiting "call job\/child"/],
  "a running child is cleaned up after": [async ({ child, does, shield, sleep }) => {
    child().finally(() => shield(() => does("unlock")));
    await sleep(MINUTE);
  }, /without awaiting "call job\/child"/],
  "a map() has not begun": [({ does, map }) => void map(["pen"], does), /without awaiting "map"/],
};

for (const [name, [story, reason]] of Object.entries(LOSSES)) {
  test(`a missing await holds the workflow, and no caller gets a result, if ${name}`, async () => {
    const { kind, error, resultAt } = await play(story);
    assertEquals({ kind, resultAt }, { kind: "held", resultAt: undefined });
    assertMatch(error!, reason);
  });
}

/** Losses that show only after work for which the result does not wait. */
const LATE_LOSSES: Record<string, Story> = {
  "a step follows a sleep and a shield together": ({ does, shield, sleep }) =>
    void Promise.all([shield(() => does("charge")), sleep(MINUTE)]).then(() => does("ship")),
  "a step follows a sleep and a sleeping shield together": ({ does, shield, sleep }) =>
    void Promise.all([shield(() => sleep(1)), sleep(MINUTE)]).then(() => does("ship")),
  "a step follows a sleep and a caught child together": async ({ child, does, sleep }) => {
    Promise.all([child().catch(nothing), sleep(20 * MINUTE)]).then(() => does("ship"));
    await sleep(MINUTE);
  },
  "a shield polls until a sleep has set a flag": ({ does, shield, sleep }) => {
    let isLate = false;
    sleep(5 * MINUTE).then(() => isLate = true);
    shield(async () => {
      while (!isLate) await does("poll");
    });
  },
};

for (const [name, story] of Object.entries(LATE_LOSSES)) {
  test(`a missing await holds a workflow that has its result, if ${name}`, async () => {
    assertMatch((await play(story)).error!, /without awaiting "sleep/);
  });
}

const twoSteps = async ({ does }: Helpers): Promise<void> => {
  await does("first");
  await does("second");
};

/** Code that loses nothing, and the minute in which its result comes. */
const VALID: Record<string, [Story, number]> = {
  "a pending step succeeds": [({ does }) => void does("mail"), 1],
  "the refusal of a pending step is caught": [({ refuses }) => void refuses("mail").catch(nothing), 1],
  "a shield continues": [(ctx) => void ctx.shield(() => twoSteps(ctx)), 0],
  "a pending step is followed by a shield": [
    ({ does, shield }) => void does("a").then(() => shield(() => does("b"))),
    1,
  ],
  "a shield catches an earlier refusal": [async ({ refuses, shield, sleep }) => {
    const mail = refuses("mail");
    await sleep(2 * MINUTE);
    shield(() => sleep(MINUTE).then(() => mail).catch(nothing));
  }, 3],
  "the last calls are start() and tell()": [({ start, tell }) => {
    start(Jobs, "child", "child");
    tell(Counters, "a", { type: "add", n: 1 });
  }, 0],
  "a receive() is pending": [({ does, receive }) => void receive("note").then(() => does("note")), 0],
  "a receive() follows a pending step": [({ does, receive }) => void does("a").then(() => receive("note")), 1],
  "the cancellation of a later sleep is caught": [
    ({ does, sleep }) => void does("a").then(() => sleep(1)).catch(nothing),
    1,
  ],
  "the cancellation of a sleep is caught": [({ does, sleep }) => void sleep(1).then(() => does("a")).catch(nothing), 0],
  "the cancellation of a later step is caught": [({ does }) => void does("a").then(() => does("b")).catch(nothing), 1],
  "the cancellation of a later again() is caught": [
    ({ again, does }) => void does("a").then(() => again("second round")).catch(nothing),
    1,
  ],
  "nothing follows a sleep, beside a shield": [(ctx) => {
    ctx.sleep(5 * MINUTE).then(nothing);
    ctx.shield(() => twoSteps(ctx));
  }, 0],
  "nothing follows a sleep, beside a caught step": [({ does, sleep }) => {
    sleep(5 * MINUTE).then(nothing);
    does("mail").catch(nothing);
  }, 1],
  "nothing follows the race of a step and a sleep": [({ does, sleep }) => void Promise.race([does("a"), sleep(1)]), 1],
  "a hand-written timeout is pending": [({ does, sleep }) =>
    new Promise((resolve, reject) => {
      does("charge").then(resolve, reject);
      sleep(5 * MINUTE).then(() => reject(new Rejection("Too late")));
    }), 1],
  "a deadline was never raced": [({ sleep }) => void sleep(MINUTE).then(() => "expired"), 0],
  "a flag has ended a loop of reminders": [async ({ does, sleep }) => {
    let isOpen = true;
    (async () => {
      for (await sleep(2 * MINUTE); isOpen; await sleep(2 * MINUTE)) await does("remind");
    })();
    await sleep(4 * MINUTE);
    isOpen = false;
  }, 4],
  "nothing follows a sleep, beside other cancelled waits": [({ does, receive, sleep }) => {
    sleep(5 * MINUTE).then(nothing);
    sleep(5 * MINUTE).then(() => does("a")).catch(nothing);
    receive("note");
  }, 0],
  "the cancellation of a sleep is caught, beside running work": [async (ctx) => {
    ctx.sleep(5 * MINUTE).then(nothing).catch(nothing);
    ctx.child().catch(nothing);
    ctx.shield(() => twoSteps(ctx));
    await Promise.race([twoSteps(ctx), ctx.sleep(1)]);
  }, 0],
  "nothing follows a sleep, or a running step": [({ does, sleep }) => {
    sleep(5 * MINUTE).then(nothing);
    does("mail");
  }, 1],
  "nothing follows a sleep, or the last requests": [async ({ sleep, start, tell }) => {
    sleep(5 * MINUTE).then(nothing);
    await start(Jobs, "child", "child");
    tell(Counters, "a", { type: "add", n: 1 });
  }, 0],
  "nothing follows a sleep at again()": [({ again, sleep }) => {
    sleep(MINUTE).then(nothing);
    return again("second round");
  }, 0],
  "only clean-up follows a sleep": [
    ({ does, shield, sleep }) => void sleep(MINUTE).finally(() => shield(() => does("unlock"))),
    1,
  ],
  "the cancellation of a running child is caught": [async ({ child, sleep }) => {
    (async () => await child())().catch(nothing);
    await sleep(MINUTE);
  }, 1],
  "a step has lost Promise.race()": [({ does, sleep }) => Promise.race([does("slow"), sleep(1)]), 0],
  "a step has lost Promise.race() beside a pending receive()": [({ does, receive, sleep }) => {
    receive("note");
    return Promise.race([does("slow"), sleep(1)]);
  }, 0],
  "a child has lost Promise.race()": [({ child, sleep }) => Promise.race([child(), sleep(1)]), 0],
  "an async function has lost Promise.race()": [(ctx) => Promise.race([twoSteps(ctx), ctx.sleep(1)]), 0],
  "an async function is left by a failed Promise.all()": [
    (ctx) => Promise.all([twoSteps(ctx), ctx.step("no", () => Promise.reject(new Rejection("No")))]).catch(nothing),
    0,
  ],
  "a loser of race() has waited for an earlier step": [({ does, race, sleep }) => {
    const slow = does("slow");
    return race([() => slow, () => sleep(1)]);
  }, 0],
  "a loser of race() has waited for an earlier async function": [(ctx) => {
    const slow = twoSteps(ctx);
    return ctx.race([() => slow, () => ctx.sleep(1)]);
  }, 0],
  "a finally around again() lacks its shield": [({ again, does }) => again("second round").finally(() => does("a")), 0],
};

for (const [name, [story, resultAt]] of Object.entries(VALID)) {
  test(`a workflow is done if ${name}`, async () => {
    assertEquals(await play(story), { kind: "done", error: undefined, resultAt });
  });
}

/** Work that the code starts, before it waits for a moment. The correction awaits that work at the end. */
const REPAIRS: Record<string, [Story, string, string[]]> = {
  "second steps": [
    ({ does }) => Promise.all(["pen", "ink"].map((item) => does(item).then(() => does(`ship ${item}`)))),
    "done",
    ["ink", "pen", "ship ink", "ship pen"],
  ],
  "a refusal": [({ does, refuses }) => Promise.all([does("charge"), refuses("ship")]), "undone", ["-charge", "charge"]],
  "a step behind a sleep": [({ does, sleep }) => sleep(MINUTE).then(() => does("ship")), "done", ["ship"]],
  "a running child": [async ({ child }) => await child(), "done", ["child"]],
  "a running map()": [(ctx) => ctx.map([1], () => twoSteps(ctx)), "done", ["first", "second"]],
};

for (const [name, [work, end, expected]] of Object.entries(REPAIRS)) {
  test(`a workflow that is held for ${name} continues once its code has the await`, async () => {
    const world = newWorld();
    const effects: string[] = [];
    const code = (isAwaited: boolean): Code =>
      codeOf(
        async (ctx) => {
          const working = work(ctx);
          await ctx.sleep(1_000);
          if (isAwaited) await working;
        },
        world.clock,
        effects,
      );
    const held = await live(code(false), (job, clock) => job.start(1).then(() => watch(job, clock)), world);
    const repaired = await live(code(true), watch, world);
    assertEquals(
      { before: held.kind, resultAt: held.resultAt, after: repaired.kind, effects: effects.sort() },
      { before: "held", resultAt: undefined, after: end, effects: expected },
    );
  });
}

test("cancel() undoes a workflow that is held for a missing await", async () => {
  const clock = new ManualClock();
  const effects: string[] = [];
  await live(codeOf((ctx) => void twoSteps(ctx), clock, effects), async (job) => {
    await job.start(1);
    await watch(job, clock);
    const isCancelled = await job.cancel();
    const { kind } = await watch(job, clock);
    assertEquals({ isCancelled, kind, effects }, { isCancelled: true, kind: "undone", effects: ["first", "-first"] });
  }, { clock });
});

test("an unhandled refusal in a shield holds a workflow that has its result, until the code catches it", async () => {
  const world = newWorld();
  const code = (handler?: () => void): Code =>
    codeOf(({ refuses, shield }) => void shield(() => refuses("mail")).catch(handler), world.clock, []);
  const { kind, resultAt } = await live(code(), (job, clock) => job.start(1).then(() => watch(job, clock)), world);
  assertEquals({ kind, resultAt }, { kind: "held", resultAt: 0 });
  assertEquals((await live(code(nothing), watch, world)).kind, "done");
});

test("a workflow whose deployment has removed an await is held, although it returns within the replay", async () => {
  const world = newWorld();
  const code = (isAwaited: boolean): Code =>
    codeOf(
      async (ctx) => {
        const later = ctx.sleep(10 * MINUTE).then(() => twoSteps(ctx));
        if (isAwaited) await later;
      },
      world.clock,
      [],
    );
  await live(code(true), (job, clock) => job.start(1).then(() => clock.advance(1_000)), world);
  assertEquals((await live(code(false), watch, world)).kind, "held");
});

test("a workflow whose result waits for a step refuses messages, unless a shield may receive them", async () => {
  const answers: string[] = [];
  for (const hasShield of [false, true]) {
    const clock = new ManualClock();
    const story: Story = ({ does, receive, shield }) => {
      does("mail");
      if (hasShield) shield(() => receive("note"));
    };
    await live(codeOf(story, clock, []), async (job) => {
      await job.start(1);
      await clock.advance(1_000);
      answers.push(await job.send({ type: "note", text: "" }).then(() => "accepted", () => "refused"));
      await watch(job, clock);
    }, { clock });
  }
  assertEquals(answers, ["refused", "accepted"]);
});

test("a sleep() whose promise is never used holds nothing, and is reported", async () => {
  const failures: UnobservedFailure[] = [];
  const clock = new ManualClock();
  await live(codeOf(({ sleep }) => void sleep(MINUTE), clock, []), async (job) => {
    await job.start(1);
    assertEquals((await watch(job, clock)).kind, "done");
  }, { clock, failures });
  assertMatch(failures.map(({ error }) => `${error}`).join(), /has called sleep\(\) without using its promise/);
});
