// Messages to workflows: several types, races, replies, idempotency keys, and those that come before the start.

import { assertEquals, assertRejects } from "@std/assert";
import { AskTimeoutError, type Message, Rejection } from "../../../../mod.ts";
import { DurableActor, type DurableContext, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { REMOTE_WAITS_MAX } from "../../../../src/workflow/limits.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";

const note = (text: string) => ({ type: "note", text }) as const;
const add = (n: number) => ({ type: "add", n }) as const;
const labelOf = (message: { text: string } | { n: number }) => "text" in message ? message.text : message.n;

test("a receive within a Promise.all or allSettled that has lost a race takes no message", async () => {
  for (const combinator of ["all", "allSettled"] as const) {
    await live(async (_, { receive, sleep }) => {
      const both = (Promise[combinator] as typeof Promise.all)([receive("note"), receive("add")]);
      await Promise.race([both, sleep(1_000)]);
      const { text } = await receive("note");
      await both;
      return text;
    }, async (job, clock) => {
      await job.start(1);
      await clock.advance(2_000);
      for (const message of [note("first"), note("second"), add(1)]) await job.send(message);
      assertEquals(await job.result(), "first");
    });
  }
});

test("receive() of several types, as a list or a race, returns messages in arrival order", async () => {
  const ways = [
    ({ receive }: Parameters<Code>[1]) => receive(["note", "add"]),
    ({ receive }: Parameters<Code>[1]) => Promise.race([receive("note"), receive("add")]),
    ({ receive }: Parameters<Code>[1]) =>
      Promise.race([receive("note").then((m) => m), receive("add").finally(() => {})]),
  ];
  const messages = [add(1), note("a"), note("b"), add(2), add(3), note("c")];
  for (const next of ways) {
    for (const isBurst of [true, false]) {
      await live(async (_, ctx) => {
        const seen = [];
        while (seen.length < messages.length) seen.push(labelOf(await next(ctx))), await ctx.sleep(10);
        return seen;
      }, async (job, clock) => {
        await job.start(1);
        for (const message of messages) await job.send(message).then(() => clock.advance(isBurst ? 0 : 7));
        await clock.advance(1_000);
        assertEquals(await job.result(), messages.map(labelOf));
      });
    }
  }
});

test("a receive that has lost to a sleep takes no message, unless it is awaited again", async () => {
  for (const isReused of [true, false]) {
    await live(async (_, { receive, sleep }) => {
      const first = receive("note");
      await Promise.race([first, sleep(1_000).then(() => "late")]);
      await sleep(1_000);
      return (await (isReused ? first : receive("note"))).text;
    }, async (job, clock) => {
      await job.start(1);
      await clock.advance(1_500);
      await job.send(note("a"));
      await clock.advance(1_000);
      assertEquals(await job.result({ timeout: 0 }), "a");
    });
  }
});

test("receive().then() consumes no message after it loses a race, unless it is awaited elsewhere", async () => {
  await live(async (_, { receive, sleep }) => {
    const round = (next: Promise<{ text: string }>) =>
      Promise.race([next.then(({ text }) => text), sleep(1_000).then(() => "late")]);
    const kept = receive("add").then(({ n }) => ({ text: `${n}` }));
    const elsewhere = (async () => await kept)();
    const seen = [await round(kept), await round(receive("note"))];
    await sleep(1_000);
    return [...seen, await round(receive("note")), (await elsewhere).text];
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(2_500);
    await Promise.all([job.send(note("a")), job.send(add(1))]);
    await clock.advance(1_000);
    assertEquals(await job.result({ timeout: 0 }), ["late", "late", "a", "1"]);
  });
});

test("receive() with match leaves other messages in the inbox", async () => {
  await live(
    async (_, { receive }) => [await receive("note", { match: { text: "b" } }), await receive("note")],
    async (job) => {
      await job.start(1);
      for (const text of ["a", "b"]) await job.send(note(text));
      assertEquals(await job.result(), [note("b"), note("a")]);
    },
  );
});

const adder: Code = async (_, { receive, reply }) => {
  for (let total = 0;;) {
    const message = await receive(["add", "note"]);
    if (message.type === "note") return total;
    reply(message, message.n < 0 ? new Rejection("Too small", message.n) : total += message.n);
  }
};

test("ask() gets the reply or the rejection of the code", async () => {
  await live(adder, async (job) => {
    await job.start(1);
    await job.send(add(1));
    assertEquals(await Promise.all([job.ask(add(2)), job.ask(add(3))]), [3, 6]);
    assertEquals((await assertRejects(() => job.ask(add(-1)), Rejection<unknown>, "Too small")).detail, -1);
  });
});

test("ask() is rejected when the workflow ends or begins again without a reply; an untaken message is kept", async () => {
  await live(async (round, { receive, reply, again }) => {
    const message = await receive("add");
    if (round === 1) return again(2);
    reply(message, message.n);
  }, async (job) => {
    await job.start(1);
    const replies = await Promise.all([1, 2, 3].map((n) => job.ask(add(n)).catch(({ message }) => message)));
    const none = "The workflow has ended, or begun again, without a reply";
    assertEquals(replies, [none, 2, none]);
  });
});

test("a message with an idempotency key arrives once and has one reply, wherever the process is killed", async () => {
  let seen: unknown[] = [];
  await killEverywhere({
    before: () => seen = [],
    run: async (entities) => {
      entities.host(Jobs, adder);
      // The last commit removes the history, long after the keys have expired.
      if (seen.length === 3) return;
      const once = (idempotencyKey: string) => entities.at(Jobs, "a", { idempotencyKey });
      seen = [await once("start").start(1)];
      await once("1").send(add(1));
      seen.push(await once("2").ask(add(2)));
      await once("2").send(note("end"));
      seen.push(await once("2").result());
    },
    after: () => assertEquals(seen, [true, 3, 3]),
  });
});

test("a message rejected because the workflow has not started does not consume its idempotency key", async () => {
  await live(adder, async (job, _, entities) => {
    const once = entities.at(Jobs, "a", { idempotencyKey: "1" });
    await assertRejects(() => once.ask(add(1)), Rejection, "not begun");
    await job.start(1);
    assertEquals(await once.ask(add(1)), 1);
    await assertRejects(() => once.ask(add(2)), Rejection, "other content");
  });
});

test("a message or cancel that arrives before the workflow's start is kept for a day", async () => {
  const world = newWorld();
  await live(adder, async (_, __, entities) => {
    for (const key of ["sent", "expired"]) await at(entities, key).send(add(5), { early: true });
    assertEquals(await at(entities, "cancelled").cancel("Too soon", { early: true }), true);
    assertEquals(await at(entities, "plain").cancel(), false);
    assertEquals((await at(entities, "sent").status()).kind, "none");
  }, world);
  await live(adder, async (_, clock, entities) => {
    const waiting = at(entities, "never").ask(add(1), { early: true }).catch(String);
    for (const key of ["sent", "cancelled", "plain"]) await at(entities, key).start(1);
    await assertRejects(() => at(entities, "cancelled").result(), Rejection, "Too soon");
    await clock.advance(86_400_001);
    await at(entities, "expired").start(1);
    assertEquals(await Promise.all(["sent", "plain", "expired"].map((key) => at(entities, key).ask(add(1)))), [
      6,
      1,
      1,
    ]);
    assertEquals((await waiting).toString().includes("without a reply"), true);
  }, world);
});

test("an actor's ctx.start() enforces the size limit, and honors a cancel that arrives first", async () => {
  type Begin = Message & { type: "begin"; length: number };
  const Starters = entity<Begin>("starter");
  class Starter extends DurableActor<Begin, { n: number }> {
    begin({ length }: Begin, ctx: DurableContext<Begin>): void {
      ctx.start(Jobs, ctx.key, "x".repeat(length));
    }
  }
  await live(adder, async (job, clock, entities) => {
    entities.host(Starters, () => new Starter({ n: 0 }));
    const { cause } = await assertRejects(() => entities.at(Starters, "a").send({ type: "begin", length: 2e6 }), Error);
    assertEquals(
      `${cause}`,
      "RangeError: Cannot store the input of 2000002 characters: the limit is 1048576" +
        ". Store the data elsewhere, and pass its id",
    );
    await Promise.all([
      entities.at(Starters, "a").send({ type: "begin", length: 1 }),
      job.cancel("No", { early: true }),
    ]);
    await clock.settle();
    assertEquals((await job.status()).kind, "undone");
  });
});

test("the timeout error of result() mentions that the workflow may not have started", async () => {
  await live(adder, async (job, clock) => {
    await Promise.all([
      assertRejects(() => job.result({ timeout: 10 }), AskTimeoutError, "is held or paused, or has not begun"),
      clock.advance(10),
    ]);
  });
});

Deno.test("result() calls beyond the limit of waiters on a remote node still get their results", async () => {
  await using nodes = new Nodes(new MemoryStore({ forgets: false, shards: 2 }));
  await nodes.start("worker", (entities) => entities.host(Jobs, adder));
  const web = await nodes.start("web", () => {});
  await nodes.run(Promise.all([at(web, "slow").start(1), at(web).start(1)]));
  const stop = new AbortController();
  for (let n = 0; n < REMOTE_WAITS_MAX; n++) at(web, "slow").result({ signal: stop.signal }).catch(String);
  const result = at(web).result();
  assertEquals(await nodes.run(at(web).ask(add(7))), 7);
  await nodes.run(at(web).send(note("end")));
  assertEquals(await nodes.run(result), 7);
  stop.abort();
});
