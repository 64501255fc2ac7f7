import { assertEquals, assertMatch, assertRejects, assertStrictEquals } from "@std/assert";
import { ActorSystem, LateReply, MailboxClosedError, Rejection, SupervisorStrategy } from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { act, Scripted, Stage } from "../../support/scripted.ts";

const error = new Error("Down");
const failing = act(() => Promise.reject(error));
const nothing = act(() => {});

Deno.test("a fatal error is logged with advice even if an asker gets it, and is the cause of later errors", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const open = act(() => new LateReply());
  const errors = await Promise.all([open, failing, nothing].map((msg) => assertRejects(() => addr.send(msg), Error)));
  await stage.clock.settle();
  errors.push(await assertRejects(() => addr.send(nothing), MailboxClosedError));
  for (const { cause } of errors) assertStrictEquals(cause, error);
  assertEquals(log.records.map(({ code, error }) => [code, error]), [["actor-ended", error]]);
  assertMatch(log.records[0]!.message, /^Actor \/a ended \(failed\): Error: Down\. .*strategy.*Rejection/);
  assertEquals(stage.unobserved, []);
});

Deno.test("a failed ask is logged only if the actor ends, even if it has a watcher", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const resuming = await stage.spawn("a", {}, { strategy: SupervisorStrategy.resume });
  const watched = await stage.spawn("b");
  await stage.spawn("watcher", { started: (ctx) => ctx.watch(watched), terminated: () => {} });
  await assertRejects(() => watched.send(act(() => Promise.reject(new Rejection("No")))));
  for (const addr of [resuming, watched]) await assertRejects(() => addr.send(failing));
  await stage.clock.settle();
  assertEquals(log.records.map(({ code, subject }) => `${code} ${subject}`), ["actor-ended /b"]);
});

Deno.test("a child's crash is logged once, despite a terminated hook and a reader of the events", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  system.events.getReader();
  let notices = 0;
  system.spawn(() =>
    new Scripted({
      started: (ctx) => void ctx.spawnChild(() => new Scripted(), { name: "child" }).trySend(failing),
      terminated: () => void notices++,
    })
  );
  await clock.settle();
  assertEquals({ notices, codes: log.records.map(({ code }) => code) }, { notices: 1, codes: ["actor-ended"] });
});

Deno.test("an actor that runs out of restarts is logged, without the advice to use a strategy", async () => {
  using log = recordLog();
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: SupervisorStrategy.restart(1, 1_000) });
  for (let i = 0; i < 2; i++) await assertRejects(() => addr.send(failing));
  await stage.clock.settle();
  assertMatch(log.records.map(({ message }) => message).join(), /^Actor \/a ended \(\S+\): Error: Down$/);
});
