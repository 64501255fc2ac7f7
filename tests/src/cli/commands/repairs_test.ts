// The commands that repair workflows, one at a time and by a filter, against a running service.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Interruption } from "../../../../src/cli/errors.ts";
import { REPAIRS_AT_ONCE } from "../../../../src/observer/limits.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entities,
  entity,
  Rejection,
  workflow,
  type WorkflowContext,
} from "../../../../src/durable/mod.ts";
import { until } from "../../../support/patience.ts";
import { needs } from "../../../support/permissions.ts";
import {
  fails,
  HOSTILE,
  json,
  ok,
  openShop,
  Orders,
  type Ran,
  serve,
  type Shop,
  tempFolder,
  withEnv,
} from "../support.ts";

needs("net", "read", "write");

const HOUR = 3_600_000;

/** Hosts parcels, which a release can rename a step of, and whose undo can be rejected. */
function hostParcels(shop: Shop) {
  const state = { firstStep: "pack", rejectsUndo: false, undone: [] as string[] };
  const Parcels = workflow("parcel", async (_: void, { key, step, receive }: WorkflowContext<void, { type: "go" }>) => {
    await step(state.firstStep, () => {}, {
      async undo() {
        await new Promise((resolve) => setTimeout(resolve, 5));
        if (state.rejectsUndo) throw new Rejection("Already shipped");
        state.undone.push(key);
      },
    });
    await receive("go");
  });
  const entities = shop.entities as Entities;
  entities.host(Parcels);
  const ref = (key: string) => entities.at(Parcels, key);
  const start = async (...keys: string[]) => {
    for (const key of keys) {
      await ref(key).start();
      await until(async () => (await ref(key).status()).waits !== undefined);
    }
  };
  return Object.assign(state, { ref, start });
}

async function startOrders(shop: Shop, does: string, status: string, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    const ref = shop.entities.at(Orders, key);
    await ref.start({ does });
    await until(async () =>
      await ref.status().then(({ kind, waits }) => kind === status && (does !== "wait" || !!waits))
    );
  }
}

/** The output of a repair that leaves its workflow held, and so must fail. */
async function held(running: Promise<Ran>): Promise<string> {
  await fails(running, /After the \w+, it is held/);
  return (await running).out;
}

Deno.test("retry and cancel say that a workflow whose history does not match is held, and name the remedy", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  const parcels = hostParcels(shop);
  await parcels.start("1", "2");
  parcels.firstStep = "wrap";
  const mismatch = /its code asks for "wrap".*\n.*Deploy the code that the workflow started with/;
  for (const key of "12") assertMatch(await held(cinema(`retry parcel ${key}`)), mismatch);
  assertMatch(await held(cinema("retry parcel 1")), /^Retried "parcel\/1", but it is held again: /);
  assertMatch(await ok(cinema("show parcel 1")), /Remedy +The deployed code does not match/);
  assertEquals((await json(cinema("show parcel 1 --json")))[0].advice.needsOtherCode, true);

  const all = await cinema("retry parcel --status held --yes");
  assertEquals([all.code, all.out], [1, "2 changed (2 of them held), 0 unchanged, 0 failed\n"]);
  assertMatch(all.err, /^2 workflows match\.\nFor 2 of them: The deployed code does not match/);
  assertEquals(all.err.match(/is held: its code asks/g)?.length, 1);

  assertMatch(await held(cinema("cancel parcel 1")), /^Cancelled "parcel\/1", but it is held, so its undos cannot/);
  const { outcome, held: hold } = JSON.parse(await held(cinema("cancel parcel 1 --json")));
  assertEquals([outcome, hold.needsOtherCode, parcels.undone], ["cancelled", true, []]);

  parcels.firstStep = "pack";
  assertEquals(await ok(cinema("retry parcel --status held --yes")), "2 changed, 0 unchanged, 0 failed\n");
  await parcels.ref("1").result().catch(String);
  assertEquals(await json(cinema("cancel parcel 2 --json")), [{
    kind: "parcel",
    key: "2",
    outcome: "cancelled",
    status: "undone",
  }]);
});

Deno.test("retry says that faulty code or a rejected undo holds a workflow again, and skip --undo ends it", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  await startOrders(shop, "hold", "held", ["1"]);
  assertMatch(await held(cinema("retry order 1")), /held again: .*A bug \\u001b.*\nFix the workflow's code/);
  await ok(cinema("pause order 1"));
  assertMatch((await cinema("retry order 1")).err, /"order\/1" is paused, so no step or undo starts/);
  assertMatch((await cinema("cancel order --paused --yes")).err, /1 of them are paused/);

  const parcels = hostParcels(shop);
  await parcels.start("1");
  parcels.rejectsUndo = true;
  assertMatch(await held(cinema("cancel parcel 1")), /but it is held.*Already shipped\n.*by hand and skip it/);
  assertMatch(await held(cinema("retry parcel 1")), /held again: .*Already shipped\n.*by hand and skip it/);
  await fails(
    cinema("skip parcel 1 --step pack --no-result"),
    /at the undo of "pack". Skip the undo instead, with --undo/,
  );
  for (const format of ["", " --json"]) {
    const { out, err } = await cinema(`skip parcel --status held --step pack --no-result --yes${format}`);
    assertStringIncludes(out + err, "Skip the undo instead, with --undo");
  }
  assertEquals(await ok(cinema("skip parcel 1 --step pack --undo")), 'Skipped the undo of the step of "parcel/1"\n');
  await parcels.ref("1").result().catch(String);
});

Deno.test("skip, pause, resume, terminate, fork and delete change one workflow", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, shop.entities as Entities];
  const Mails = workflow(
    "mail",
    (_: void, { step }) => step("send", () => Promise.reject(new Error("503")), { backoff: () => HOUR }),
  );
  entities.host(Mails);
  for (const key of "12") {
    await entities.at(Mails, key).start();
    await until(async () => (await entities.at(Mails, key).status()).tries === 1);
  }
  await fails(cinema("wake mail 1"), /"send" is failing. To end its backoff, use retry/);
  assertEquals(await ok(cinema("pause mail 1")), 'Paused "mail/1"\n');
  await fails(cinema("pause mail 1"), /already paused/);
  await ok(cinema('skip mail 1 --step send --result {"id":7}'));
  assertEquals(await json(cinema("resume mail 1 --json")), [{
    kind: "mail",
    key: "1",
    outcome: "resumed",
    status: "done",
  }]);
  assertEquals(await entities.at(Mails, "1").result() as unknown, { id: 7 });

  await fails(cinema("delete mail 2"), /not ended/);
  await ok(cinema("terminate mail 2 --reason Obsolete"));
  const { isTerminated, error } = await entities.at(Mails, "2").status();
  assertEquals([isTerminated, error], [true, "Obsolete"]);
  assertEquals(await ok(cinema("fork mail 2 --to 2b --from send")), 'Forked "mail/2" to "mail/2b"\n');
  assertEquals((await entities.at(Mails, "2b").history())?.forkOf, "2");
  await ok(cinema("delete mail 1"));
  await fails(cinema("delete mail 1"), /has not started, or was deleted/);
  await fails(cinema("terminate account ada"), /it is an actor/);
  await fails(cinema("drop mail 2 --id x"), /it is a workflow/);
});

Deno.test("a bulk wake with --sleep ends only that sleep, and is safe to repeat", async () => {
  await using shop = await openShop();
  const entities = shop.entities as Entities;
  const Naps = workflow("nap", async (_: void, { sleep }) => {
    await sleep(HOUR);
    await sleep(HOUR);
  });
  entities.host(Naps);
  await entities.at(Naps, "1").start();
  const wake = () => shop.cinema("wake nap --status running --sleep sleep --yes");
  assertEquals(await ok(wake()), "1 changed, 0 unchanged, 0 failed\n");
  assertEquals(await ok(wake()), "0 changed, 1 unchanged, 0 failed\n");
  await fails(shop.cinema("wake nap 1 sleep --sleep delay"), /--sleep/, 2);
});

Deno.test("--error finds text at the end of a long error, in a service and in a file, and lists the errors", async () => {
  await using folder = await tempFolder();
  const path = `${folder.path}/shop.db`;
  {
    await using shop = await openShop(path);
    const entities = shop.entities as Entities;
    const Mails = workflow("mail", (code: string, { key, step }) => {
      return step("send", () => Promise.reject(new Error(`${key} ${"Dear customer, ".repeat(80)}${code}`)), {
        tries: 1,
      });
    });
    entities.host(Mails);
    for (const [key, code] of Object.entries({ a: "quota", b: "quota", c: "spam" })) {
      await entities.at(Mails, key).start(code);
      await entities.at(Mails, key).result().catch(String);
    }
    const { out, err } = await shop.cinema("rerun mail --error QUOTA --yes");
    assertEquals(out, "2 changed, 0 unchanged, 0 failed\n");
    assertMatch(
      err,
      /^2 workflows match.\n {2}2 at the step "send"\n( {2}1 with: Step "send" failed once: [ab] Dear.*quota\n){2}/,
    );
    assertMatch(err, /Status now: 2 undone/);
  }
  assertEquals(await ok(withEnv({ CINEMA_DB: path })("list mail --error spam --count")), "1\n");
});

Deno.test("wake ends a delay or a named sleep, and otherwise says what the workflow waits for", async () => {
  await using shop = await openShop();
  const [{ cinema }, entities] = [shop, shop.entities as Entities];
  const Offers = workflow("offer", async (_: void, { sleep, receive }: WorkflowContext<void, { type: "paid" }>) => {
    await Promise.race([sleep(HOUR), receive("paid")]);
    await receive("paid");
  });
  entities.host(Offers, { delay: () => HOUR });
  for (const key of "123") await entities.at(Offers, key).start();
  assertEquals(await ok(cinema("wake offer 1 delay")), 'Woke "offer/1"\n');
  await fails(cinema("wake offer 1 delay"), /no sleep "delay", only "sleep"/);
  await fails(cinema("wake offer 1"), /also waits for "receive paid".*name it: "sleep"/);
  await ok(cinema("wake offer 1 sleep"));
  await fails(cinema("wake offer 1"), /not asleep, but waits for "receive paid/);
  await fails(cinema("wake offer 9"), /has not started/);
  assertEquals(await ok(cinema("wake offer --status running --yes")), "2 changed, 1 unchanged, 0 failed\n");
});

Deno.test("a bulk retry goes on while it watches whether the first workflows are held again", async () => {
  await using shop = await openShop();
  const count = REPAIRS_AT_ONCE + 1;
  const allRetried = Promise.withResolvers<void>();
  let attempts = 0;
  const Refunds = workflow("refund", async (_: void, { step }) => {
    await step("pay", () => {}, {
      async undo() {
        if (++attempts === 2 * count) allRetried.resolve();
        if (attempts > count) await allRetried.promise;
        throw new Rejection("The card is blocked");
      },
    });
    throw new Rejection("Out of stock");
  });
  const entities = shop.entities as Entities;
  entities.host(Refunds);
  for (let n = 0; n < count; n++) await entities.at(Refunds, `${n}`).start();
  await until(async () => await entities.count(Refunds, { status: "held" }) === count);
  const { out } = await shop.cinema("retry refund --status held --yes");
  assertEquals(out, `${count} changed (${count} of them held), 0 unchanged, 0 failed\n`);
});

Deno.test("a repair with a filter prints the count, and changes nothing without a confirmation", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  await startOrders(shop, "wait", "running", ["1", "2"]);
  const paused = () => ok(cinema("list order --paused --count"));
  const pause = "pause order --status running";
  await fails(cinema(pause, { stdin: "y\n" }), /^2 workflows match\.\n[^]*Nothing was changed.*add --yes/, 2);
  for (const stdin of ["", "\n", "no\ny\n", "yes please\n"]) {
    await fails(cinema(pause, { stdin, isInteractive: true }), /pause all 2\? \[y\/N\] cinema: Nothing was changed/);
  }
  assertEquals(await paused(), "0\n");

  // A workflow that starts while the question is open was not confirmed.
  const asked = Promise.withResolvers<void>();
  const answer = asked.promise.then(() => startOrders(shop, "wait", "running", ["3"]));
  const stdin = ReadableStream.from((async function* () {
    await answer;
    yield new TextEncoder().encode("Y\n");
  })());
  const onError = (text: string) => text.includes("[y/N]") && asked.resolve();
  assertEquals(await ok(cinema(pause, { stdin, isInteractive: true, onError })), "2 changed, 0 unchanged, 0 failed\n");
  assertEquals(await paused(), "2\n");
  await fails(
    cinema(pause, { isInteractive: true }),
    /2 left out \(each is already paused\): 2, 1\n[^]*Do you want to pause 1 of them\?/,
  );
  const counts = { total: 1, changed: 1, unchanged: 0, failed: 0, held: 0 };
  const exempt = [{ reason: "it is already paused", count: 2, keys: ["2", "1"] }];
  assertEquals(await json(cinema(`${pause} --yes --json`)), [
    { kind: "order", action: "pause", ...counts, errors: [], holds: [], exempt },
  ]);
  assertEquals(await ok(cinema("cancel order --tag customer=eve")), "0 changed, 0 unchanged, 0 failed\n");
});

Deno.test("--step selects workflows, and a repair names those that have moved on during its question", async () => {
  await using shop = await openShop();
  const entities = shop.entities as Entities;
  const failsAt = new Map([["1", "charge"], ["2", "charge"], ["3", "notify"]]);
  const Sales = workflow("sale", async (_: void, { key, step }) => {
    for (const name of ["charge", "notify"]) {
      const request = () => failsAt.get(key) === name ? Promise.reject(new Error("fetch failed")) : undefined;
      await step(name, request, { backoff: () => 3_600_000 });
    }
  });
  entities.host(Sales);
  for (const key of failsAt.keys()) await entities.at(Sales, key).start();
  await until(async () => await entities.count(Sales, { isFailing: true }) === 3);
  const listed = await shop.cinema("list sale --step notify");
  assertMatch(listed.out, /^KEY.*\n3 .* notify: fetch failed\n$/);
  for (const { err } of [listed, await shop.cinema("pause sale --step charge")]) {
    assertMatch(err, /--step finds only workflows that are failing or held/);
  }
  const asked = Promise.withResolvers<void>();
  const stdin = ReadableStream.from((async function* () {
    await asked.promise;
    const askedAt = Date.now();
    await until(() => Date.now() > askedAt + 1);
    await entities.at(Sales, "2").skip("charge", void failsAt.set("2", "notify"));
    await until(async () => await entities.count(Sales, { step: "notify" }) === 2);
    yield new TextEncoder().encode("y\n");
  })());
  let notes = "";
  const onError = (text: string) => (notes += text).includes("[y/N]") && asked.resolve();
  const printed = await ok(shop.cinema("terminate sale --failing", { stdin, isInteractive: true, onError }));
  assertEquals(printed, "2 changed, 1 unchanged, 0 failed\n");
  assertMatch(notes, /2 at the step "charge"\n {2}1 at the step "notify"\n/);
  assertMatch(notes, /1 left alone \(it has changed since the preview\): 2\n.*pause it first/);
  await fails(shop.cinema("skip sale --step notify --no-result"), /<key> is missing/, 2);
});

Deno.test("send says that the workflow is then held, and list and show say that its cancellation is pending", async () => {
  await using shop = await openShop();
  const parcels = hostParcels(shop);
  await parcels.start("1");
  parcels.firstStep = "wrap";
  await parcels.ref("1").retry({ version: "0" });
  await until(async () => (await parcels.ref("1").status()).kind === "held");
  const sent = await shop.cinema(["send", "parcel", "1", '{"type":"go"}']);
  assertMatch(`${sent.code} ${sent.out}`, /^1 Sent the message to "parcel\/1", but it is held: its code/);
  const described = async () => await ok(shop.cinema("list parcel")) + await ok(shop.cinema("show parcel 1"));
  assertEquals((await described()).match(/cancellation/i), null);
  await fails(shop.cinema("cancel parcel 1"), /it is held/);
  assertMatch(await described(), /held .*\(cancellation pending\)[^]*Cancellation +pending: /);
});

Deno.test("a step whose effect is unknown is shown with its remedy, and skip --reject fails it", async () => {
  await using shop = await openShop();
  const { cinema } = shop;
  const entities = shop.entities as Entities;
  const Sales = workflow("sale", async (_: void, { step }) => {
    await step("charge", () => {}, { undo() {} });
    await step("ship", () => Promise.reject(new Error("504")), { irreversible: true, tries: 1 });
  });
  entities.host(Sales);
  for (const key of "123") await entities.at(Sales, key).start();
  await until(async () => await entities.count(Sales, { status: "held" }) === 3);
  assertMatch(await ok(cinema("show sale 1")), /Remedy +Check in the other system.* with --reject/);
  await fails(cinema("cancel sale 1"), /has had no effect, fail it with "cinema skip" and --reject/);
  await fails(cinema("retry sale --status held"), /For 3 of them: Check in the other system/, 2);
  await fails(cinema("skip sale 1 --step ship --reject Lost --no-result"), /exactly one of/, 2);
  assertEquals(await ok(cinema("skip sale 1 --step ship --reject Lost")), 'Failed the step of "sale/1"\n');
  const { out, err } = await cinema("skip sale --status held --step ship --reject Lost --yes");
  assertMatch(err + out, /Check that it has had no effect[^]*2 changed, 0 unchanged/);
  await until(async () => await ok(cinema("list sale --status undone --error Lost --count")) === "3\n");
});

Deno.test("with --yes, a repair changes no more workflows than it has announced", async () => {
  await using shop = await openShop();
  await startOrders(shop, "wait", "running", ["1", "2"]);
  await shop.entities.at(Orders, "1").pause();
  await using proxy = serve(async (request, info) => {
    if (request.method === "POST") await shop.entities.at(Orders, "2").pause();
    return await shop.page(request, info);
  });
  const { out, err } = await shop.cinema(`terminate order --paused --yes --service ${proxy.url}`);
  assertEquals(out, "1 changed, 0 unchanged, 0 failed\n");
  assertMatch(err, /^1 workflow matches[^]*Not included: 1 other workflow has come to match/);
  assertEquals((await shop.entities.at(Orders, "2").status()).kind, "running");
});

Deno.test("--error selects workflows for a list and a repair, and failures give the exit code 1", async () => {
  await using folder = await tempFolder();
  const path = `${folder.path}/shop.db`;
  const assertLists = async (cinema: Shop["cinema"]) => {
    assertEquals(await ok(cinema("list order --error STOCK --count")), "2\n");
    const first = await cinema("list order --error stock --limit 1");
    assertMatch(first.out, /\nb +undone/);
    assertMatch(
      await ok(cinema(`list order --error stock ${/--after=\S+/.exec(first.err)![0]}`)),
      /DETAILS\na +undone.*\n$/,
    );
  };
  {
    await using shop = await openShop(path);
    const { cinema } = shop;
    await startOrders(shop, "refuse", "undone", ["a", "b"]);
    await startOrders(shop, "hold", "held", [`c${HOSTILE}`]);
    await assertLists(cinema);
    const failed = await cinema("delete order --error bug --yes");
    assertEquals([failed.code, failed.out], [1, "0 changed, 0 unchanged, 1 failed\n"]);
    assertMatch(failed.err, /"order\/c\\u001b.* has failed: .*not ended/);
    assertStringIncludes(await ok(cinema("fork order --error stock --suffix=-2 --yes")), "2 changed");
    for (const key of ["a-2", "b-2"]) {
      await shop.entities.at(Orders, key).result().catch(String);
      await shop.entities.at(Orders, key).delete();
    }
  }
  await assertLists(withEnv({ CINEMA_DB: path }));
});

Deno.test("a repair that is cut off or interrupted says how far it has come", async () => {
  const line = { total: 40, changed: 15, unchanged: 1, failed: 0, errors: [], isOver: false };
  let endsEarly = true;
  await using server = serve(({ url }) => {
    if (url.includes("kinds.json")) {
      return Response.json({ control: true, kinds: [{ name: "order", type: "workflow" }] });
    }
    if (url.includes("count.json")) return Response.json({ count: 40, isPartial: false, at: Date.now() });
    const text = `${JSON.stringify(line)}\n{"total":`;
    return new Response(
      endsEarly ? text : new ReadableStream({ start: (to) => to.enqueue(new TextEncoder().encode(text)) }),
    );
  });
  const cinema = withEnv({ CINEMA_SERVICE: server.url });
  await fails(cinema("resume order --paused --yes"), /closed the connection.*at least 16 of 40 workflows/);
  endsEarly = false;
  const stop = new AbortController();
  const onError = (text: string) => text.includes("16 of 40: 15 changed") && stop.abort(new Interruption("SIGINT"));
  const options = { signal: stop.signal, columns: 80, onError };
  await fails(cinema("resume order --paused --yes", options), /SIGINT.*at least 16 of 40 workflows/, 130);
});

Deno.test("drop removes a delivery that an actor keeps failing on", async () => {
  class Relay extends DurableMethodActor<{ count: number }> {
    pass(_: object, ctx: DurableContextOf<Relay>): void {
      ctx.tell(Relays, "bob", { type: "fail" });
    }
    fail(): void {
      throw new Error("Broken");
    }
  }
  const Relays = entity<Relay>("relay");
  await using shop = await openShop();
  shop.entities.host(Relays, () => new Relay({ count: 0 }));
  await shop.entities.at(Relays, "ada").send({ type: "pass" });
  const pending = async () => (await shop.cinema("show relay bob --json")).out.match(/"id":"(.*?)"/)?.[1];
  const id = await until(pending);
  assertEquals(await ok(shop.cinema(["drop", "relay", "bob", "--id", id])), 'Dropped the delivery to "relay/bob"\n');
  await until(async () => await pending() === undefined);
});

Deno.test("without its right, a repair is refused before the question", async () => {
  await using shop = await openShop(undefined, { data: true });
  await startOrders(shop, "wait", "running", ["1"]);
  await fails(shop.cinema("terminate order 1"), /pass control: true/);
  await fails(shop.cinema("terminate order --status running"), /^cinema: Cannot terminate .* control: true/);
  await fails(shop.cinema("rerun order --status undone"), /^cinema: Cannot rerun .* admin: true/);
  await fails(shop.cinema("limit-queue order --limit 1"), /admin: true/);
});

Deno.test("repairs refuse a missing key, and options that contradict each other", async () => {
  const cases: [string | string[], RegExp][] = [
    ["delete order", /<key> is missing/],
    ["delete order --yes", /<key> is missing/],
    [["delete", "order", "", "--status", "done"], /key is empty/],
    [["delete", "order", "--error", " "], /--error is blank/],
    [["wake", "order", "1", ""], /sleep is empty/],
    ["delete order 1 --status done", /--status with a key/],
    ["retry order --status held --wait", /--wait with a filter/],
    ["skip order 1 --no-result", /--step is missing/],
    ["skip order 1 --step a", /exactly one of/],
    ["skip order 1 --step a --result 1 --undo", /exactly one of/],
    ["fork order 1", /with --to/],
    ["fork order --status undone --to b", /give a --suffix/],
    ["drop account ada", /--id is missing/],
  ];
  for (const [args, error] of cases) await fails(withEnv({})(args), error, 2);
});
