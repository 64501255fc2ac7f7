// A call to an actor on another node behaves like a call to one in this process.

import { assert, assertEquals, assertRejects } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  MailboxFullError,
  type Message,
  Rejection,
  UnhandledMessageError,
} from "../../../../mod.ts";
import { type Entity, entity, NotStoredError } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../nodes.ts";
import { type Add, add, host, Sums } from "../sums.ts";

Deno.test("an actor on another node fails with the same errors as a local one", async () => {
  const store = new AuditedStore();
  await using nodes = new Nodes(store);
  const a = await nodes.start("a", () => {});
  await nodes.start("b", host);
  const sum = a.at(Sums, "ada");
  assertEquals(await nodes.run(sum.send(add(1))), 1);
  const { message, detail } = await nodes.run(assertRejects(() => sum.send(add(13)), Rejection<unknown>));
  assertEquals([message, detail], ["Bad luck", { n: 13 }]);
  const failed = await nodes.run(assertRejects(() => sum.send(add(666)), ActorFailedError));
  assertEquals([failed.target, `${failed.cause}`], ["/sum/ada", "RangeError: A bug"]);
  const unknown = { type: "multiply" } as unknown as Add;
  await nodes.run(assertRejects(() => sum.send(unknown), UnhandledMessageError, "no handler"));
  store.failCommits(1);
  const { outcome } = await nodes.run(assertRejects(() => sum.send(add(1)), NotStoredError));
  assertEquals(outcome, "not-delivered");
  assertEquals(await nodes.run(sum.send(add(1))), 2);
});

Deno.test("to an actor on another node, doSend() confirms delivery to the mailbox and trySend() only sending", async () => {
  await using nodes = new Nodes();
  const a = await nodes.start("a", () => {});
  await nodes.start("b", host);
  const sum = a.at(Sums, "ada");
  assertEquals(await nodes.run(sum.doSend(add(1))), "sent");
  assertEquals(sum.trySend(add(1)), "sent");
  assertEquals(await nodes.run(a.at(Sums, "ada").send(add(0))), 2);
  const nobody = a.at(entity<Add>("nobody"), "x");
  assertEquals(await nodes.run(nobody.doSend(add(1), { timeout: 500 })), "timeout");
  const stop = new AbortController();
  const waiting = nobody.doSend(add(1), { signal: stop.signal });
  stop.abort();
  assertEquals(await nodes.run(waiting), "aborted");
});

/** Says where it runs. */
interface Where extends Message<string> {
  readonly type: "where";
}
const Rooms: Entity<Where> = entity<Where>("room");

Deno.test("a full mailbox on another node blocks senders, and rejects the excess with MailboxFullError", async () => {
  await using nodes = new Nodes(null);
  const gate = Promise.withResolvers<void>();
  class Slow extends Actor<Where> {
    async where(): Promise<string> {
      await gate.promise;
      return "there";
    }
  }
  const a = await nodes.start("a", () => {});
  await nodes.start("b", (entities) => entities.hostInMemory(Rooms, () => new Slow(), { capacity: 2, maxWaiting: 3 }));
  const room = a.at(Rooms, "x");
  const asks = Array.from({ length: 8 }, () => room.send({ type: "where" }, { timeout: 10_000 }));
  const results = Promise.allSettled(asks);
  await nodes.clock.advance(100);
  gate.resolve();
  const refused = (await nodes.run(results)).filter((result) => result.status === "rejected");
  assertEquals(refused.length, 2);
  for (const { reason } of refused) assert(reason instanceof MailboxFullError, `${reason}`);
});
