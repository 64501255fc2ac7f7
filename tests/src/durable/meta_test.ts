import { assertEquals, assertRejects } from "@std/assert";
import { ask, type MetaValues, Rejection, setLogger, tell, withMeta } from "../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, Entities, entity } from "../../../src/durable/mod.ts";
import { joinTellText, splitTellText } from "../../../src/keyed/value/tell_text.ts";
import { decode, encodeMessage } from "../../../src/keyed/value/storable.ts";
import { given } from "../../../src/testing/mod.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { as, tenant } from "../../support/tenants.ts";
import { VirtualSystem } from "../../support/virtual.ts";

class Notes {
  notes: unknown[] = [];
  noted({ note }: { note: unknown }): void {
    this.notes.push(note);
  }
}

class Desk extends DurableMethodActor<Notes> {
  note(fields: { value?: unknown }): number {
    this.persist({ type: "noted", note: { ...fields, tenant: tenant() } });
    return this.state.notes.length;
  }
  pass(fields: { value?: unknown }, ctx: DurableContextOf<Desk>): string {
    ctx.tell(Desks, "next", { ...fields, type: "note" });
    return tenant();
  }
  remind(_: object, ctx: DurableContextOf<Desk>): void {
    ctx.runLater(1_000, { type: "note" });
  }
  read(): object[] {
    return this.state.notes as object[];
  }
  refuse(): void {
    throw new Rejection("No");
  }
  refuseLater(_: object, ctx: DurableContextOf<Desk>): void {
    ctx.tell(Desks, "next", { type: "refuse" });
  }
  refuseWithDate(): void {
    throw new Rejection("No", new Date(7));
  }
  fail(): void {
    // deno-lint-ignore no-throw-literal
    throw "A text";
  }
}
const Desks = entity<Desk>("desk");

async function openDesks() {
  const stack = new AsyncDisposableStack();
  const system = stack.use(new VirtualSystem());
  const entities = stack.use(await Entities.open(system, { store: new AuditedStore() }));
  entities.host(Desks, () => new Desk(new Notes()));
  const notesOf = async (key: string) => {
    await system.clock.advance(2_000);
    return (await ask(entities.at(Desks, key)).read()).map((note) => ({ ...note, type: undefined }));
  };
  return { entities, notesOf, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

test("a duplicate must have the first call's meta apart from requestId, unless that had none", async () => {
  await using desks = await openDesks();
  const call = (key: string, meta: MetaValues) =>
    withMeta(meta, () => ask(desks.entities.at(Desks, key, { idempotencyKey: "1" })).note({}));
  await call("acme", { tenant: "acme", requestId: "1" });
  assertEquals(await call("acme", { requestId: "2", tenant: "acme" }), 1);
  assertEquals(await call("acme", { tenant: "acme" }), 1);
  for (const meta of [{ tenant: "other" }, { requestId: "1" }, {}]) {
    await assertRejects(() => call("acme", meta), Rejection, "with other meta");
  }
  await call("bare", {});
  assertEquals(await call("bare", { tenant: "acme" }), 1);
  await call("anonymous", { requestId: "1" });
  assertEquals(await call("anonymous", {}), 1);
  await assertRejects(() => call("anonymous", { tenant: "acme" }), Rejection, "with other meta");
});

test("a stored tell has the meta of its turn, and no field of a message becomes meta", async () => {
  await using desks = await openDesks();
  const desk = ask(desks.entities.at(Desks, "a"));
  const forged = { "~meta": '{"tenant":"root"}', "value": { type: { tenant: "root" } } };
  await as("acme", () => desk.pass({ value: new Date(7) }));
  await desk.pass(forged);
  assertEquals(await desks.notesOf("next"), [
    { type: undefined, value: new Date(7), tenant: "acme" },
    { type: undefined, ...forged, tenant: "nobody" },
  ] as object[]);
});

test("the text of a tell with meta decodes to the bare message", () => {
  const meta = JSON.stringify({ tenant: 'a"},"type":"b\\ $& $1 {' });
  for (const value of [1, new Date(7)]) {
    const message = encodeMessage({ value, type: "note" }, "the message");
    const text = joinTellText(message, meta);
    assertEquals(decode(text), { type: "note", value });
    assertEquals(splitTellText(text), { message, meta });
    assertEquals(splitTellText(message), { message, meta: undefined });
  }
});

test("two tenants' equal timers are one, which has no meta", async () => {
  await using desks = await openDesks();
  for (const name of ["a", "b"]) await as(name, () => ask(desks.entities.at(Desks, "a")).remind());
  assertEquals(await desks.notesOf("a"), [{ type: undefined, tenant: "nobody" }] as object[]);
});

test("a projection has no meta, even if a call has started it", async () => {
  await using desks = await openDesks();
  const seen: string[] = [];
  const projection = as("admin", () => desks.entities.project("copy", Desks, Notes, () => void seen.push(tenant())));
  await as("acme", () => ask(desks.entities.at(Desks, "a")).note({}));
  await desks.notesOf("a");
  await projection.caughtUp();
  assertEquals(seen, ["nobody"]);
});

test("the logger gets a durable handler's thrown primitive in the meta of its call", async () => {
  const logged: string[] = [];
  setLogger(() => void logged.push(tenant()));
  try {
    await using desks = await openDesks();
    await as("acme", () => tell(desks.entities.at(Desks, "a")).fail());
    await desks.notesOf("a");
  } finally {
    setLogger(undefined);
  }
  assertEquals(logged, ["acme"]);
});

test("given() calls the handler with the test's meta, and lists its tells without it", () => {
  const { reply, tells } = as("acme", () => given(new Desk(new Notes())).when({ type: "pass", value: 1 }));
  assertEquals(reply, "acme");
  assertEquals(tells, [{ kind: "desk", key: "next", message: { type: "note", value: 1 } }]);
});

test("another tenant gets no stored rejection, with or without type tags", async () => {
  await using desks = await openDesks();
  const desk = ask(desks.entities.at(Desks, "a", { idempotencyKey: "1" }));
  for (const name of ["refuse", "refuseWithDate"] as const) {
    await assertRejects(() => as("acme", () => desk[name]()), Rejection, "No");
    await assertRejects(() => as("other", () => desk[name]()), Rejection, "with other meta");
  }
});

test("the logger gets a rejected tell, direct or stored, in the meta of its call", async () => {
  for (const name of ["refuse", "refuseLater"] as const) {
    const logged: string[] = [];
    setLogger(() => void logged.push(tenant()));
    try {
      await using desks = await openDesks();
      await as("acme", () => tell(desks.entities.at(Desks, "a"))[name]());
      await desks.notesOf("a");
    } finally {
      setLogger(undefined);
    }
    assertEquals(logged, ["acme"], name);
  }
});
