// What a first request starts lazily must not keep that request's `AsyncLocalStorage` values.

import { AsyncLocalStorage } from "node:async_hooks";
import { assertEquals } from "@std/assert";
import { ask, MethodActor, Rejection } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { recordLog } from "../support/recorded_log.ts";
import { newDatabase } from "./clients.ts";

const context = new AsyncLocalStorage<string>();

/** The context that each kind of work has. Only the projection has that of the call that began it. */
const EXPECTED = {
  "a projection": ["project()"],
  "a handler": [undefined],
  "an async handler": [undefined],
  "an event": [undefined],
  "a timer": [undefined],
  "a stored tell": [undefined],
  "a factory": [undefined],
  "an ordinary actor by key": [undefined],
  "a workflow": [undefined],
  "a step": [undefined],
  "a hook around steps": [undefined],
  "a back-off": [undefined],
  "a retry": [undefined],
  "a step after a sleep": [undefined],
  "a child": [undefined],
  "an undo": [undefined],
  "a queue's group": [undefined],
  "a scheduled run": [undefined],
};

async function contextsOn(store: string): Promise<Record<string, unknown[]>> {
  const seen: Record<string, Set<unknown>> = {};
  const all = Promise.withResolvers<void>();
  let isBooted = false;
  function see(what: keyof typeof EXPECTED): string {
    if (isBooted) (seen[what] ??= new Set()).add(context.getStore());
    if (Object.keys(EXPECTED).every((what) => what in seen)) all.resolve();
    return what;
  }

  class Total {
    count = 0;
    billed(): void {
      see("an event");
      this.count++;
    }
  }
  class Account extends DurableMethodActor<Total> {
    bill(_: object, ctx: DurableContextOf<Account>): void {
      see("a handler");
      this.persist({ type: "billed" });
      ctx.runLater(1, { type: "remind" });
      ctx.tell(Accounts, `${ctx.key}'s auditor`, { type: "audit" });
    }
    remind(): void {
      see("a timer");
    }
    async audit(): Promise<void> {
      see("a stored tell");
      await Promise.resolve();
      see("an async handler");
    }
  }
  class Session extends MethodActor {
    touch(): void {
      see("an ordinary actor by key");
    }
  }
  const Accounts = entity<Account>("account");
  const Sessions = entity<Session>("session");
  const Mails = workflow("mail", (_: null, { step }) => step("send", () => see("a child")));
  const Reports = workflow("report", (_: null, { step }) => step("send", () => see("a scheduled run")));
  const Orders = workflow("order", async (_: null, { key, step, sleep, call }) => {
    see("a workflow");
    await step("charge", ({ attempt }) => {
      if (see(attempt === 1 ? "a step" : "a retry") === "a step") throw new Error("Not yet");
    }, { backoff: () => (see("a back-off"), 1), undo: () => see("an undo") });
    await sleep(1);
    await step("ship", () => see("a step after a sleep"));
    await call(Mails, key, null);
    throw new Rejection("Out of stock");
  });

  using _log = recordLog();

  await using entities = await Entities.open(store, { listen: "127.0.0.1:0" });
  entities.host(Accounts, () => (see("a factory"), new Account(new Total())));
  entities.hostInMemory(Sessions, () => new Session());
  entities.host(Mails);
  entities.host(Reports);
  entities.host(Orders, {
    queue: { concurrency: 4, group: () => see("a queue's group") },
    steps: { around: (_, run) => (see("a hook around steps"), run()) },
  });
  await using projection = context.run("project()", () => {
    return entities.project("invoices", Accounts, Total, () => void see("a projection"));
  });
  isBooted = true;
  const options = { timeout: 60_000 };
  await Promise.all(Array.from({ length: 8 }, (_, n) =>
    context.run("request", async () => {
      await ask(entities.at(Accounts, `${n}`)).bill({}, options);
      await ask(entities.at(Sessions, `${n}`)).touch({}, options);
      if (n === 0) await entities.schedule(Reports, "often").set({ cron: "* * * * * *", input: null });
      await entities.at(Orders, `${n}`).start(null, options);
      await entities.at(Orders, `${n}`).result(options).catch((error) => error);
    })));
  await Promise.all([all.promise, projection.caughtUp()]);
  return Object.fromEntries(Object.entries(seen).map(([what, contexts]) => [what, [...contexts]]));
}

Deno.test("background work does not inherit a request's async context, on PostgreSQL", async () => {
  await using database = await newDatabase();
  assertEquals(await contextsOn(database.url), EXPECTED);
});

Deno.test("background work does not inherit a request's async context, on SQLite", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  assertEquals(await contextsOn(`${folder}/app.db`), EXPECTED);
});
