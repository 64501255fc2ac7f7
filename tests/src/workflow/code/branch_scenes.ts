// Workflows with `race`, `map` and `shield`, and the effects that each must have, in order.

import { Rejection } from "../../../../mod.ts";
import {
  CancelledError,
  type Entities,
  type StepContext,
  workflow,
  type WorkflowContext,
} from "../../../../src/durable/mod.ts";
import { type Code, Jobs } from "../jobs.ts";

const MINUTE = 60_000;
export const HOUR = 3_600_000;
export const DAY = 86_400_000;
const Children = workflow<number>("child");
const Users = workflow<void>("user");
const NOTE = { type: "note", text: "hello" } as const;

/** The effects so far, by idempotency key. */
export type World = Map<string, string>;

interface Effects {
  does(text: string): Promise<void>;
  /** Like `does`, with an undo. */
  books(text: string): Promise<void>;
  refuses(text: string): Promise<never>;
  fails(text: string, hasUndo?: boolean): Promise<never>;
  child(key: string, ms?: number): Promise<void>;
}

export interface Scene {
  readonly code: (ctx: Parameters<Code>[1] & Effects, input: unknown) => unknown;
  readonly options?: { readonly timeout?: number };
  /** The simulated user's actions. A number is a pause in milliseconds. */
  readonly user?: readonly (number | "send" | "cancel")[];
  readonly result?: unknown;
  readonly effects: string;
}

/** The context, with steps that record their effects. A repeated attempt has the same key, so no second effect. */
function recording<C extends Pick<WorkflowContext<never>, "step" | "call">>(ctx: C, world: World): C & Effects {
  const effect = (text: string) => ({ idempotencyKey }: StepContext) => void world.set(idempotencyKey, text);
  const undo = (text: string) => (_: unknown, step: StepContext) => effect(`-${text}`)(step);
  return {
    ...ctx,
    does: (text) => ctx.step(text, effect(text)),
    books: (text) => ctx.step(text, effect(text), { undo: undo(text) }),
    refuses: (text) => ctx.step(text, () => Promise.reject(new Rejection(`No ${text}`))),
    fails: (text, hasUndo = false) =>
      ctx.step(text, () => Promise.reject(new Error("Down")), hasUndo ? { undo: undo(text) } : {}),
    child: (key, ms = DAY) => ctx.call(Children, key, ms, { undo: undo(key) }),
  };
}

/** Plays a scene to its end, and returns the result of its workflow or the text of its rejection. */
export async function play(entities: Entities, { code, options, user = [] }: Scene, world: World): Promise<unknown> {
  entities.host(Jobs, async (input, ctx) => await code(recording(ctx, world), input), options);
  entities.host(Children, async (ms, ctx) => {
    const { books, does, key, shield, sleep } = recording(ctx, world);
    await books(`${key} begun`);
    try {
      await sleep(ms);
    } catch (error) {
      await shield(() => sleep(1_000).then(() => does(`${key} tidied`)));
      throw error;
    }
  });
  // The simulated user is itself a workflow, so each action happens exactly once, wherever the process is killed.
  entities.host(Users, async (_, { call, cancel, sleep, tell }) => {
    for (const action of user) {
      if (typeof action === "number") await sleep(action);
      else await (action === "cancel" ? cancel(Jobs, "a", "Called off") : tell(Jobs, "a", NOTE));
    }
    // Unlike result(), call() also waits for work that continues after the workflow has returned.
    await call(Jobs, "a", 0).catch(String);
  });
  await entities.at(Jobs, "a").start(0);
  await entities.at(Users, "a").start();
  await entities.at(Users, "a").result({ timeout: Infinity });
  return await entities.at(Jobs, "a").result().catch(({ message }) => message);
}

export const SCENES: Record<string, Scene> = {
  "race() cleans up and undoes the losing branch before it returns, and keeps the winner's steps": {
    code: async ({ books, child, does, fails, race, shield, sleep }) => {
      const way = await race([async () => {
        await books("seat");
        await books("meal");
        try {
          await Promise.allSettled([child("visa"), fails("pay")]);
          await does("too late");
        } finally {
          await shield(() => does("log out"));
        }
      }, async () => {
        await sleep(MINUTE);
        await books("train");
        return "train";
      }]);
      await does("mail");
      return way;
    },
    result: "train",
    effects: "seat, meal, visa begun, train, visa tidied, -visa begun, log out, -meal, -seat, mail",
  },
  "receive() in a losing race() branch consumes no message": {
    code: async ({ race, receive, sleep }) => {
      const approval = async () => (await receive("note")).text;
      const inTime = async () => await race([approval, () => sleep(HOUR)]) ?? "expired";
      return `${await inTime()} ${await inTime()}`;
    },
    user: [1.5 * HOUR, "send"],
    result: "expired hello",
    effects: "",
  },
  "a step requested just as its branch loses the race never starts": {
    code: ({ does, race }) => race([() => does("first"), () => "at once", () => does("third")]),
    result: "at once",
    effects: "",
  },
  "race() throws the Rejection of the first branch to finish, and each undo runs once": {
    code: async ({ books, race, refuses, sleep }) => {
      await books("before");
      const inner = () => race([() => books("inner").then(() => sleep(DAY)), () => sleep(1_000)]);
      await race([
        () => inner().then(() => books("outer")).then(() => sleep(DAY)),
        () => sleep(MINUTE).then(() => refuses("luck")),
      ]);
    },
    result: "No luck",
    effects: "before, inner, -inner, outer, -outer, -before",
  },
  "a finished child workflow is undone when its branch loses the race": {
    code: ({ child, race, sleep }) => race([() => child("hotel", 1).then(() => sleep(DAY)), () => sleep(HOUR)]),
    effects: "hotel begun, -hotel",
  },
  "a failing step in a losing race() branch stops retrying and is undone": {
    code: ({ fails, race, sleep }) => race([() => fails("pay", true), () => sleep(5_000)]),
    effects: "-pay",
  },
  "each item of map gets its own results, in the order of the items": {
    code: ({ map, sleep, step }) =>
      map(new Set([1, 2, 3, 4]), async (n, index) => {
        const first = await step("work", () => n);
        await sleep(1_000 * (n * 7 % 5));
        return `${index} ${first} ${await step("work", () => n * n)}`;
      }, { concurrency: 3 }),
    result: ["0 1 1", "1 2 4", "2 3 9", "3 4 16"],
    effects: "",
  },
  "at a Rejection, map undoes the running items and begins no more": {
    code: ({ books, map, refuses, sleep }) =>
      map([1_000, DAY, 2_000, 0], async (ms, index) => {
        await sleep(index);
        await books(`item ${index}`);
        await sleep(ms);
        if (index === 2) await refuses("stock");
      }, { concurrency: 2 }).catch(({ message }) => message),
    result: "No stock",
    effects: "item 0, item 1, item 2, -item 1",
  },
  "a cancel undoes the running items of map, then cleans up, then undoes the others": {
    code: async ({ books, does, map, shield, sleep }) => {
      try {
        await map([1, DAY, 1], (ms, index) => books(`item ${index}`).then(() => sleep(ms)), { concurrency: 1 });
      } finally {
        await shield(() => does("close"));
      }
    },
    user: [HOUR, "cancel"],
    result: "Called off",
    effects: "item 0, item 1, -item 1, close, -item 0",
  },
  "no step starts after a cancel, even if the workflow catches it": {
    code: async ({ books, does, map, sleep }) => {
      await books("seat");
      await Promise.allSettled([sleep(DAY)]);
      await map([1], () => does("item")).catch(String);
      for (let round = 0; round < 3; round++) await does("model").catch(String);
      return "caught";
    },
    user: [HOUR, "cancel"],
    result: "Called off",
    effects: "seat, -seat",
  },
  "after a cancel, shield() can still sleep, receive, race and call, and undos wait for it": {
    code: async ({ books, child, does, race, receive, shield, sleep }) => {
      await books("rent");
      try {
        await receive("note");
      } finally {
        await shield(async () => {
          await sleep(MINUTE);
          const note = await race([() => receive("note"), () => sleep(DAY)]);
          await does(note ? note.text : "expired");
          await child("wipe", 1);
        });
      }
    },
    user: [HOUR, "cancel", HOUR, "send"],
    result: "Called off",
    effects: "rent, hello, wipe begun, -wipe, -rent",
  },
  "a cancel does not reach a shield that is running": {
    code: async ({ does, receive, shield, sleep }) => {
      receive("note").catch(String);
      await shield(async () => {
        await sleep(2 * HOUR);
        await does((await receive("note")).text);
      });
    },
    user: [HOUR, "cancel", 2 * HOUR, "send"],
    result: "Called off",
    effects: "hello",
  },
  "a cancelled parent runs its cleanup after its child's": {
    code: ({ child, does, shield }) => child("test").finally(() => shield(() => does("delete machine"))),
    user: [HOUR, "cancel"],
    result: "Called off",
    effects: "test begun, test tidied, -test begun, delete machine",
  },
  "an uncaught Rejection stops the workflow's other branches": {
    code: ({ does, refuses, sleep }) =>
      Promise.all([sleep(1).then(() => refuses("luck")), sleep(DAY).catch(String).then(() => does("late"))]),
    result: "No luck",
    effects: "",
  },
  "again() runs finally blocks, but does not throw a CancelledError": {
    code: async ({ again, does, shield }, round) => {
      await does("lock");
      try {
        return round === 0 ? await again(1) : "done";
      } catch (error) {
        if (error instanceof CancelledError) await shield(() => does("cancelled"));
        throw error;
      } finally {
        await shield(() => does("unlock"));
      }
    },
    result: "done",
    effects: "lock, unlock, lock, unlock",
  },
  "again() does not trigger the failure handling of a catch block that rethrows cancellations": {
    code: async ({ again, does, shield }, round) => {
      try {
        await does("charge");
        return round === 0 ? await again(1) : "done";
      } catch (error) {
        if (error instanceof CancelledError) throw error;
        await shield(() => does("suspend"));
        throw error;
      }
    },
    result: "done",
    effects: "charge, charge",
  },
  "when a workflow returns, an unawaited step runs once and an unawaited sleep throws": {
    code: ({ books, does, fails, sleep }) => {
      books("audit");
      fails("mail").catch(String);
      sleep(1).then(() => does("reminder")).catch(String);
      return "ok";
    },
    result: "ok",
    effects: "audit",
  },
  "when a workflow returns, an unawaited child and map() are cancelled, and shield() continues": {
    code: async ({ books, child, does, map, shield, sleep }) => {
      child("extra").catch(String);
      await sleep(MINUTE);
      map([1], () => books("item").then(() => sleep(DAY))).catch(String);
      shield(() => sleep(DAY).then(() => does("follow up")));
      await sleep(MINUTE);
      return "ok";
    },
    result: "ok",
    effects: "extra begun, item, -item, extra tidied, -extra begun, follow up",
  },
  "shield() cancels its unawaited waits when its function returns": {
    code: ({ does, shield, sleep }) =>
      sleep(DAY).finally(() => shield(() => void sleep(1).then(() => does("late"), String))),
    user: [HOUR, "cancel"],
    result: "Called off",
    effects: "",
  },
  "after a workflow timeout, shield() gets the same time again and is then aborted": {
    code: async ({ books, does, shield, sleep }) => {
      await books("seat");
      await sleep(DAY).finally(() =>
        shield(async () => {
          await sleep(0.9 * HOUR).then(() => does("in time"));
          await sleep(0.2 * HOUR).then(() => does("too late"));
        })
      );
    },
    options: { timeout: HOUR },
    result: `The workflow has timed out after ${HOUR} ms`,
    effects: "seat, in time, -seat",
  },
  "a workflow keeps its result when a timeout aborts its shield()": {
    code: ({ fails, shield }) => (shield(() => fails("log out", true)), "ok"),
    options: { timeout: 3_000 },
    result: "ok",
    effects: "-log out",
  },
};
