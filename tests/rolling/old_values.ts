/**
 * A real node of `b955204` shares a cluster and a store with a new one that uses dates and maps. It holds or refuses
 * what it cannot read, misreads nothing, and the new code then resumes it all. It is a part of
 * `deno task test:slow rolling`.
 *
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { postgresJs } from "../postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";
import {
  Clerk,
  Diaries,
  type Do,
  DoProtocol,
  firstEvent,
  host,
  hostInboxes,
  Inboxes,
  Jobs,
  outcomeOf,
  pageOf,
  SAMPLES,
  serve,
  show,
  TIMER_MS,
  Vaults,
} from "./released_values.ts";

const PROGRAM = "tests/rolling/released_values.ts";
const NAMES = Object.keys(SAMPLES);
const [PLAIN, DATE_AS_TEXT] = [show(SAMPLES["plain"]), "1970-01-01T00:00:00.000Z"];

/** How long a call may take, and how long one is watched that must keep waiting. */
const [PATIENT_MS, WATCHED_MS] = [60_000, 2_000];

const message = (what: Do["what"], sample = ""): Do => ({ type: "do", what, sample });

async function main(): Promise<void> {
  await using release = await releaseOf("b955204", PROGRAM);
  await using server = await PostgresServer.start();
  await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, server.url);
  const [seed, oldGateway] = JSON.parse(await old.read());
  const client = postgresJs(server.url);
  const system = new ActorSystem({ askTimeout: PATIENT_MS, onUnobservedFailure: () => {} });
  const store = await PostgresStore.open(client.client);
  const node = new ClusterNode("new", "127.0.0.1:0", { preset: "local" });
  await node.join([seed]);
  node.register("new clerk", system.spawn(() => new Clerk()), DoProtocol);
  let entities = await Entities.open(system, { store, node });

  const faults: string[] = [];

  /** Tries each sample. The plain one must arrive; `others` says what becomes of the date and of the map. */
  async function check(
    title: string,
    attempt: (sample: string, waitMs: number) => Promise<string>,
    others: string | readonly [string, string],
    plain = PLAIN,
  ): Promise<void> {
    const expected = [plain, ...typeof others === "string" ? [others, others] : others];
    const outcomes = [];
    for (const [at, name] of NAMES.entries()) {
      outcomes.push(await attempt(name, expected[at] === "waits" ? WATCHED_MS : PATIENT_MS));
    }
    if (outcomes.join() !== expected.join()) faults.push(`${title}: ${outcomes.join(" | ")}`);
  }

  /** Has the old node run a command. */
  const onOld = (command: (sample: string) => unknown[]) => (sample: string, waitMs: number) =>
    old.ask(JSON.stringify([waitMs, ...command(sample)]));
  const onNew = (call: (sample: string) => Promise<unknown>) => (sample: string, waitMs: number) =>
    outcomeOf(() => call(sample), waitMs);
  const oldSends = (kind: string, what: Do["what"], key: string) =>
    onOld((sample) => ["send", `${key}${sample}`, message(what, sample), kind]);

  /** Repeats a call while its actor has not got its value. */
  const untilSet = (attempt: (sample: string, waitMs: number) => Promise<string>) => async (sample: string) => {
    for (const end = performance.now() + PATIENT_MS;; await delay(200)) {
      const outcome = await attempt(sample, PATIENT_MS);
      if (outcome !== "undefined" || performance.now() > end) return outcome;
    }
  };

  // The new node hosts all but the inboxes, and the old one asks.
  host(entities);
  const newGateway = serve(entities);
  for (const sample of NAMES) {
    for (const what of ["state", "row", "tell"] as const) {
      await entities.at(Vaults, `${what} ${sample}`).send(message(what, sample));
    }
    await entities.at(Vaults, `once ${sample}`, { idempotencyKey: "once" }).send(message("give", sample));
    await entities.at(Diaries, sample).send(message("note", sample));
    await entities.at(Jobs, `input ${sample}`).start({ input: SAMPLES[sample] });
    await entities.at(Jobs, `step ${sample}`).start({ sample });
    await entities.at(Jobs, `message ${sample}`).send({ ...message("take"), value: SAMPLES[sample] }, { early: true });
  }
  await untilSet(oldSends("inbox", "show", ""))("plain");
  await check("a tell from the new node", oldSends("inbox", "show", ""), "undefined");
  const rejected = `rejected ${PLAIN}`;
  await check("a durable reply", oldSends("vault", "give", ""), "ReplyLostError");
  await check("a durable rejection", oldSends("vault", "reject", ""), "ReplyLostError", rejected);
  await check("a followed event", onOld((sample) => ["follow", sample]), "waits");
  await check("a remote reply", onOld((sample) => ["remote", "new clerk", message("give", sample)]), "ReplyLostError");
  await check("a reply to an old page", onOld((s) => ["pageSends", s, message("give", s), newGateway]), "failed");
  await check("an event to an old page", onOld((sample) => ["pageFollows", sample, null, newGateway]), "failed");
  await check(
    "a new page at the old gateway",
    onNew((s) => pageOf(oldGateway).at("vault", s).send(message("give", s))),
    "failed",
  );
  await check(
    "an event through the old gateway",
    onNew((s) => firstEvent(pageOf(oldGateway).at("diary", s).follow())),
    "waits",
  );

  // These three have always turned a date into text, and programs may rely on that.
  const asText = `rejected ${show(DATE_AS_TEXT)}`;
  await check("an in-memory reply", oldSends("clerk", "give", ""), [DATE_AS_TEXT, "ReplyLostError"]);
  await check("a remote rejection", onOld((s) => ["remote", "new clerk", message("reject", s)]), [
    asText,
    "rejected {}",
  ], rejected);
  await check("a rejection to an old page", onOld((s) => ["pageSends", s, message("reject", s), newGateway]), [
    asText,
    "failed",
  ], rejected);

  // The old node takes every shard over, and the new one asks.
  for (const sample of NAMES) await entities.at(Vaults, `timer ${sample}`).send(message("timer", sample));
  const dueAt = performance.now() + TIMER_MS;
  await entities.close();
  assert(performance.now() < dueAt, "The new node has left before the timers are due");
  await old.ask(JSON.stringify([PATIENT_MS, "host"]));
  entities = await Entities.open(system, { store, node });
  const withValue = (sample: string) => ({ ...message("take"), value: SAMPLES[sample] });
  const oldClerk = new ClusterClient(node).remoteAddr("old clerk", DoProtocol);
  await check(
    "a message",
    onNew((sample) => entities.at(Vaults, "any").send(withValue(sample))),
    "MessageRefusedError",
  );
  await check("a remote message", onNew((sample) => oldClerk.send(withValue(sample))), "MessageRefusedError");
  await check("a state", oldSends("vault", "show", "state "), "ActorHeldError");
  await check("a row", oldSends("vault", "show", "row "), "ActorHeldError");
  await check("an event", oldSends("diary", "show", ""), "ActorHeldError");
  await check(
    "a stored reply",
    onOld((sample) => ["once", `once ${sample}`, message("give", sample)]),
    "ActorFailedError",
  );
  await untilSet(oldSends("vault", "show", "timer "))("plain");
  await delay(WATCHED_MS);
  await check("a timer", oldSends("vault", "show", "timer "), "ActorHeldError");
  await check("a stored tell", oldSends("inbox", "show", ""), "undefined");

  /** The calls that the old node has refused. They are made again once it is replaced. */
  const unsent: (() => Promise<unknown>)[] = [];
  async function send(call: () => Promise<unknown>): Promise<void> {
    if ((await outcomeOf(call, PATIENT_MS)).endsWith("Error")) unsent.push(call);
  }
  for (const sample of NAMES) {
    await send(() => entities.at(Jobs, `late ${sample}`).start({ input: SAMPLES[sample] }));
    await send(() => entities.at(Jobs, `message ${sample}`).start({}));
    for (const way of ["input", "step", "late"]) {
      await send(() => entities.at(Jobs, `${way} ${sample}`).send(message("take"), { early: true }));
    }
  }
  const WAYS = ["input", "step", "message", "late"];
  for (const way of WAYS) {
    const isUnread = (outcome: string) => outcome === "waits" || outcome.endsWith("Error");
    const result = onOld((sample) => ["result", `${way} ${sample}`]);
    await check(`a workflow's ${way}`, (...args) => result(...args).then((it) => isUnread(it) ? "waits" : it), "waits");
  }

  // The old node is replaced.
  await old[Symbol.asyncDispose]();
  host(entities);
  hostInboxes(entities);
  for (const call of unsent) await call();
  const WHOLE = [show(SAMPLES["date"]), show(SAMPLES["map"])] as const;
  const shown = (kind: typeof Vaults, key: string) =>
    untilSet(onNew((s) => entities.at(kind, key + s).send(message("show"))));
  for (const what of ["state", "row", "timer"]) await check(`a resumed ${what}`, shown(Vaults, `${what} `), WHOLE);
  await check("a resumed tell", shown(Inboxes, ""), WHOLE);
  await check("a resumed event", shown(Diaries, ""), WHOLE);
  const again = (s: string) => entities.at(Vaults, `once ${s}`, { idempotencyKey: "once" }).send(message("give", s));
  await check("a resumed reply", onNew(again), WHOLE);
  for (const way of WAYS) {
    await check(
      `a resumed workflow's ${way}`,
      onNew((sample) => entities.at(Jobs, `${way} ${sample}`).result()),
      WHOLE,
    );
  }

  assertEquals(faults, []);
  console.log("ok: a node of b955204 holds or refuses dates and maps, misreads none, and a new one resumes them all");
}

try {
  await main();
} catch (error) {
  console.error(error);
  Deno.exitCode = 1;
}
Deno.exit();
