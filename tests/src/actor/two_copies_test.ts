import { assert, assertEquals, assertRejects } from "@std/assert";
import * as first from "../../../mod.ts";
import { Consumer } from "../../support/pack.ts";
import { needs } from "../../support/permissions.ts";
import { act, Scripted, Stage } from "../../support/scripted.ts";
import { VirtualSystem } from "../../support/virtual.ts";

const isGranted = needs("read", "run");

type SecondCopy = typeof first & Record<string, unknown>;

const ENTRIES = [
  "mod.ts",
  "remote/mod.ts",
  "cluster/mod.ts",
  "src/testing/mod.ts",
  "cluster/threads/mod.ts",
  "src/durable/mod.ts",
];

/** A second copy of the library, as a package brings it that needs another version: the same files by other names. */
async function secondCopy(): Promise<SecondCopy> {
  await using packed = await Consumer.create({});
  return await exportsOf(`file://${packed.folder}/package/`);
}

async function exportsOf(root: string): Promise<SecondCopy> {
  return Object.assign({}, ...await Promise.all(ENTRIES.map((entry) => import(root + entry))));
}

const second = isGranted ? await secondCopy() : first as SecondCopy;

interface Take extends first.Message<number> {
  type: "take";
}
interface Pay extends first.Message {
  type: "pay";
}

class Shop extends first.Actor<Take | Pay> {
  readonly replies: first.LateReply<number>[] = [];
  take(): first.LateReply<number> {
    const reply = new second.LateReply<number>();
    this.replies.push(reply);
    return reply;
  }
  pay(): void {
    throw new second.Rejection("Not enough money", 5 as never);
  }
}

Deno.test("a Rejection from another copy of the library rejects the ask without failing the actor", async () => {
  assert(second.Rejection !== first.Rejection);
  await using system = new first.ActorSystem();
  const shop = system.spawn(() => new Shop());
  const error = await assertRejects(() => shop.send({ type: "pay" }), first.Rejection<unknown>, "Not enough money");
  assertEquals([error.detail, shop.isAlive], [5, true]);
});

Deno.test("a LateReply from another copy of the library resolves, rejects and sees a cancelled ask", async () => {
  await using system = new first.ActorSystem();
  const actor = new Shop();
  const shop = system.spawn(() => actor);
  const giveUp = new AbortController();
  const asked = [1, 2, 3].map((n) => shop.send({ type: "take" }, n === 3 ? { signal: giveUp.signal } : {}));
  while (actor.replies.length < asked.length) await first.systemClock.yield();
  const [answered, rejected, abandoned] = actor.replies;
  answered!.resolve(1);
  rejected!.reject(new Error("Sold out"));
  const { signal } = abandoned!;
  assertEquals([answered!.isWanted, abandoned!.isWanted, signal.aborted], [false, true, false]);
  giveUp.abort();
  assertEquals([abandoned!.isWanted, signal.aborted], [false, true]);
  assertEquals(await asked[0], 1);
  await assertRejects(() => asked[1]!, first.ActorFailedError, "Sold out");
  await assertRejects(() => asked[2]!, DOMException);
});

Deno.test("`instanceof` recognizes the errors of another copy of the library, and does not mix them up", async () => {
  await using system = new second.ActorSystem();
  const ended = system.spawn(() =>
    new (class Idle extends second.Actor<Take> {
      take = () => 1;
    })()
  );
  await system.stop(ended);
  const error = await ended.send({ type: "take" }).catch((error: unknown) => error);
  const classes = [
    first.MailboxClosedError,
    first.MessageError,
    first.CinemaError,
    first.Rejection,
    first.MailboxFullError,
  ];
  assertEquals(classes.map((type) => error instanceof type), [true, true, true, false, false]);
  class Poor extends first.Rejection {}
  assertEquals([new Poor("") instanceof second.Rejection, new first.Rejection("") instanceof Poor], [true, false]);
});

Deno.test("an actor class and a strategy of another copy of the library work", async () => {
  await using system = new first.ActorSystem({ onUnobservedFailure: () => {} });
  let starts = 0;
  class Other extends second.Actor<Pay> {
    override started = (): void => void starts++;
    pay(): void {
      throw new Error("boom");
    }
  }
  const strategy = second.SupervisorStrategy.restart(1, 1_000) as unknown as first.SupervisorStrategy;
  const other = system.spawn((() => new Other()) as unknown as first.Factory<Pay>, { strategy });
  for (let i = 0; i < 2; i++) await assertRejects(() => other.send({ type: "pay" }), first.ActorFailedError);
  assertEquals([(await other.closed).reason, starts], ["restart-limit", 2]);
});

Deno.test("`instanceof` gives the same answers for the error classes of both copies", async () => {
  const own = await exportsOf(new URL("../../../", import.meta.url).href);
  const errors = (Object.entries(own) as [string, ErrorConstructor][])
    .filter(([, type]) => type.prototype instanceof Error);
  const classesOf = ({ prototype }: ErrorConstructor) =>
    errors.filter(([, type]) => Object.create(prototype) instanceof type).map(([name]) => name).join();
  const differing = errors.filter(([name, type]) => classesOf(second[name] as ErrorConstructor) !== classesOf(type));
  assertEquals(differing.map(([name]) => name), []);
});

Deno.test("an actor's unhandled rejection is reported once, however many copies of the library are loaded", async () => {
  const errors: unknown[] = [];
  const heard = Promise.withResolvers<void>();
  const system = new first.ActorSystem({ onUnobservedFailure: ({ error }) => (errors.push(error), heard.resolve()) });
  const error = new Error("Forgotten");
  class Careless extends first.Actor<Pay> {
    pay = (): void => void Promise.reject(error);
  }
  await system.spawn(() => new Careless()).send({ type: "pay" });
  await heard.promise;
  await system.shutdown();
  assertEquals(errors, [error]);
});

Deno.test("a LateReply from another copy of the library answers its ask if it is settled before it is returned", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a");
  const reply = new second.LateReply<number>();
  reply.resolve(7);
  const [answer] = await Promise.all([addr.send(act(() => reply)), stage.clock.runUntilIdle()]);
  assertEquals(answer, 7);
});

Deno.test("an unhandled rejection in an abort listener of another copy's LateReply is reported for its actor", async () => {
  const reported = Promise.withResolvers<first.UnobservedFailure>();
  await using system = new VirtualSystem({ onUnobservedFailure: reported.resolve });
  const addr = system.spawn(() => new Scripted());
  const reply = new second.LateReply();
  reply.signal.addEventListener("abort", () => Promise.reject(new Error("Forgotten")));
  const asked = assertRejects(() => addr.send(act(() => reply), { timeout: 10 }), first.AskTimeoutError);
  await system.clock.advance(10);
  await asked;
  const failure = await reported.promise;
  assertEquals({ id: failure.addr.id, error: `${failure.error}` }, { id: addr.id, error: "Error: Forgotten" });
});
