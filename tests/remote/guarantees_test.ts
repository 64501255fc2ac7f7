// The guarantees of `examples/guide/concepts/guarantees.md` between processes: one test each. The `messages` checker in
// `tests/sim/guarantees` tests order, outcomes and dead letters over lost connections.

import { assertEquals, assertLess, assertRejects } from "@std/assert";
import type { Message } from "../../mod.ts";
import { ConnectError, json, NoRouteError, protocol, ReplyLostError } from "../../remote/mod.ts";
import { DeskProtocol, Office, roundTrip } from "../support/desk.ts";
import { needs } from "../support/permissions.ts";
import { recordAll, recordEvents } from "../support/record.ts";
import "../support/dirty_buffers.ts";

needs("net");

Deno.test("A slow remote actor delays only its own senders.", async () => {
  await using office = await Office.open();
  office.addDesk("slow", { capacity: 1 });
  const client = await office.connect();
  const slow = client.remoteAddr("slow", DeskProtocol);
  const held = slow.send({ type: "wait", gate: "go" });
  let sent = 0;
  const waiting = Array.from({ length: 500 }, (_, n) => slow.doSend({ type: "note", n }).then(() => sent++));
  const desk = client.remoteAddr("desk", DeskProtocol);
  for (let n = 0; n < 100; n++) assertEquals(await desk.send({ type: "echo", text: `${n}` }), `${n}`);
  assertLess(sent, 500);
  office.gates.open("go");
  await Promise.all([held, ...waiting]);
});

Deno.test("A peer reaches only routed actors, and only with the key if the server requires one.", async () => {
  const key = "a secret of 32 random bytes or more";
  await using office = await Office.open({ key });
  office.system.spawn(() => {
    throw new Error("nobody may reach this");
  }, { name: "hidden" });
  const letters = recordAll(office.server.events);
  const client = await office.connect();
  for (const name of ["hidden", "/desk", "__proto__", "constructor"]) {
    await assertRejects(() => client.remoteAddr(name, DeskProtocol).send({ type: "echo", text: "" }), NoRouteError);
  }
  assertEquals(letters.filter(({ kind }) => kind === "dead-letter").length, 4);
  assertEquals(await client.remoteAddr("desk", DeskProtocol).send({ type: "echo", text: "in" }), "in");
  const { port } = office;
  await assertRejects(() => office.connect({ port, key: "another secret of 32 random bytes" }), ConnectError);
  const keyless = await Office.open();
  await assertRejects(() => keyless.connect({ port }), ConnectError);
  await keyless[Symbol.asyncDispose]();
});

Deno.test("Once a tell is in the mailbox, its sender learns nothing more: the actor's own system reports its loss.", async () => {
  await using office = await Office.open();
  const local = office.addDesk("slow", { stopTimeout: 0 });
  const client = await office.connect();
  const [ofClient, ofSystem] = [recordAll(client.events), recordEvents(office.system)];
  const desk = client.remoteAddr("slow", DeskProtocol);
  await desk.doSend({ type: "wait", gate: "never" });
  await desk.doSend({ type: "note", n: 1 });
  await roundTrip(client);
  await office.system.stop(local);
  await roundTrip(client);
  const letters = [ofClient, ofSystem].map((events) => events.filter(({ kind }) => kind === "dead-letter").length);
  assertEquals(letters, [0, 2]);
});

Deno.test("A tell that has reached its mailbox may be lost unreported when its process goes away.", async () => {
  await using office = await Office.open();
  office.addDesk("slow", { stopTimeout: 0 });
  const client = await office.connect();
  const events = Array.fromAsync(client.events);
  const desk = client.remoteAddr("slow", DeskProtocol);
  const asked = assertRejects(() => desk.send({ type: "wait", gate: "never" }));
  // More than the credit, so the first one is acknowledged.
  for (let n = 0; n < 200; n++) await desk.doSend({ type: "note", n });
  await office.server.shutdown({ timeout: 0 });
  await asked;
  await client.close({ timeout: 0 });
  assertEquals(office.notes, []);
  assertLess((await events).filter(({ kind }) => kind === "dead-letter").length, 200);
});

Deno.test("An ask fails if its client expects a reply that the server's protocol does not define.", async () => {
  interface Note extends Message<number> {
    readonly type: "note";
    readonly n: number;
  }
  await using office = await Office.open();
  office.addDesk("old");
  const client = await office.connect();
  const expecting = protocol<Note>({ note: { name: "desk.Note", request: json(), reply: json() } });
  const same = client.remoteAddr("old", DeskProtocol);
  await same.send({ type: "note", n: 1 });
  // With a codec on both sides, `undefined` is a value.
  assertEquals(await same.send({ type: "echo", text: undefined as never }), undefined);
  const asked = client.remoteAddr("old", expecting).send({ type: "note", n: 2 });
  await assertRejects(() => asked, ReplyLostError, 'has no reply for "note"');
});
