// Names, messages, states and events that cannot be stored.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  ActorSystem,
  type Message,
  MessageRefusedError,
  type SystemEvent,
  UnhandledMessageError,
} from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  MemoryStore,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { add, live, Plain, PlainAccount } from "../accounts.ts";

test("ambiguous kind names and keys throw, and the error for overlong ones states the limit", () =>
  live(new AuditedStore(), async (entities) => {
    for (const name of ["", "a/b", "a\0", "half \ud800", "x".repeat(101)]) {
      assertThrows(() => entity<never>(name as never), TypeError);
    }
    assertThrows(() => entities.at(Plain, "half \ud800"), TypeError, "well-formed string");
    assertThrows(() => entities.at(Plain, "a\0b"), TypeError, "well-formed string");
    assertThrows(() => entities.at(Plain, "x".repeat(10_000)), RangeError, "the limit is 1000");
    assertThrows(
      () => entities.at(Plain, "a", { idempotencyKey: "x".repeat(10_000) }),
      RangeError,
      "the limit is 1000",
    );
    assertEquals(await entities.at(Plain, "b/c").send(add(1)), 1);
    assertThrows(() => entities.host(Plain, () => new PlainAccount()), TypeError, "twice");
  }));

test("send() rejects an unserializable message before handling it, and names the field", () =>
  live(new AuditedStore(), async (entities) => {
    const ada = entities.at(Plain, "ada");
    const refused = await assertRejects(() => ada.send(add(NaN)), MessageRefusedError, "n is NaN");
    assertEquals(refused.outcome, "not-delivered");
    await assertRejects(() => ada.send({ type: "add", n: /a/ } as never), MessageRefusedError, "n is an object");
    await assertRejects(() => ada.send("add" as never), MessageRefusedError, "A message must be an object");
    await assertRejects(() => ada.send({ type: "\0" } as never), MessageRefusedError, "A message must be an object");
    await assertRejects(() => ada.send({ type: "toString" } as never), UnhandledMessageError, "no handler");
    assertEquals(await ada.send(add(1)), 1);
  }));

interface Do extends Message<unknown> {
  readonly type: "do";
  readonly what: string;
}
const Odd: Entity<Do> = entity<Do>("odd");
class Doer extends DurableActor<Do, { value?: unknown; text: string }> {
  do({ what }: Do, ctx: DurableContext<Do>): unknown {
    switch (what) {
      case "pattern":
        this.state.value = /a/;
        break;
      case "circle":
        this.state.value = this.state;
        break;
      case "large":
        this.state.text = "x".repeat(17_000_000);
        return "";
      case "texts":
        this.state.text = "half \ud800, \0 and \u2028";
        break;
      case "promise":
        return Promise.reject(new Error("it is awaited"));
      case "later": {
        const late = this.#later ??= () => ctx.delete();
        return typeof late;
      }
      case "too late":
        this.#later!();
        break;
      case "infinite":
        ctx.runLater(Infinity, { type: "do", what: "pattern" });
    }
    return this.state.text;
  }
  #later: (() => void) | undefined;
}

test("an unserializable or oversized state or reply fails the turn and changes nothing", async () => {
  await using system = new ActorSystem({ clock: new ManualClock() });
  const events: SystemEvent[] = [];
  const read = (async () => {
    for await (const event of system.events) events.push(event);
  })();
  {
    await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
    entities.host(Odd, () => new Doer({ text: "" }));
    const odd = entities.at(Odd, "a");
    const causeOf = async (what: string) => {
      const { cause } = await assertRejects(() => odd.send({ type: "do", what }), Error);
      return `${cause}`;
    };
    assertEquals(
      [await causeOf("pattern"), await causeOf("large"), await causeOf("infinite")],
      [
        "TypeError: Cannot store the state: value is an object of the class RegExp, which is not registered; " +
        "use plain data, a built-in type such as Date or Map, or a class that is passed to registerClass()",
        "RangeError: Cannot store the state of 17000011 characters: the limit is 16777216. Move the part that grows into a Collection",
        'RangeError: Cannot run "do" later: the delay must be a finite number of ms, but is Infinity',
      ],
    );
    assertEquals((await causeOf("circle")).startsWith("TypeError"), true);
    assertEquals(await causeOf("promise"), "Error: it is awaited");
    assertEquals(await odd.send({ type: "do", what: "texts" }), "half \ud800, \0 and \u2028");
    assertEquals(await odd.send({ type: "do", what: "later" }), "function");
    assertEquals((await causeOf("too late")).includes("the handler has already returned"), true);
    assertEquals(await odd.send({ type: "do", what: "" }), "half \ud800, \0 and \u2028");
  }
  await system.shutdown();
  await read;
  assertEquals(events.filter(({ kind }) => kind === "failed").length, 6);
});

class Log {
  texts: string[] = [];
  written({ text }: { text: string }): void {
    this.texts.push(text);
    if (text === "broken") throw new Error("I cannot remember this");
  }
}
const Logs: Entity<Do> = entity<Do>("log");
class Logger extends DurableActor<Do, Log> {
  do({ what }: Do): number {
    this.persist({ type: "written", text: what === "vast" ? "x".repeat(100_000_000) : what });
    return this.state.texts.length;
  }
}

test("persist() fails and changes nothing if the event is 100 MB or its method throws", () =>
  live(new AuditedStore(), async (entities) => {
    entities.host(Logs, () => new Logger(new Log()));
    const log = entities.at(Logs, "a");
    assertEquals(await log.send({ type: "do", what: "first" }), 1);
    const causes = ["vast", "broken"].map(async (what) =>
      `${(await assertRejects(() => log.send({ type: "do", what }), Error)).cause}`
    );
    assertEquals(await Promise.all(causes), [
      'RangeError: Cannot store the event "written" of 100000000 characters: the limit is 16777216',
      "Error: I cannot remember this",
    ]);
    assertEquals(await log.send({ type: "do", what: "second" }), 2);
    const vast = { type: "do", what: "x".repeat(100_000_000) } as const;
    assertEquals((await assertRejects(() => log.send(vast), MessageRefusedError)).outcome, "not-delivered");
  }));
