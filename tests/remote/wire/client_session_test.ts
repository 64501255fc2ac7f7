import { assertEquals, assertThrows } from "@std/assert";
import { SendWindow } from "../../../remote/wire/send_window.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import { ClientStage } from "../../support/sessions.ts";
import "../../support/dirty_buffers.ts";

const permissions = "none";
const text = (word: string): Uint8Array => new TextEncoder().encode(word);
const fault = (code: "closed" | "full", sequence = 0) => ({ code, message: "", name: "", detail: "", sequence });

Deno.test({
  name: "ClientSession matches replies to asks in any order",
  permissions,
  fn() {
    const stage = new ClientStage();
    const [one, two, three] = [stage.ask("one"), stage.ask("two"), stage.ask("three", "b")];
    stage.receive(
      { isResponse: true, correlationId: three, payload: text("3") },
      { isResponse: true, correlationId: one, payload: text("1") },
      { isResponse: true, correlationId: two, fault: fault("closed") },
    );
    assertEquals(stage.take(), ["three = 3", "one = 1", "two = closed"]);
    assertEquals(stage.session.isIdle, true);
  },
});

Deno.test({
  name: "ClientSession drops duplicate, late and unknown replies, including ids beyond 2^53",
  permissions,
  fn() {
    const stage = new ClientStage();
    const [one, late] = [stage.ask("one"), stage.ask("late")];
    stage.session.abandon(late, false);
    const numbers = [one, one, late, 99, 2n ** 60n];
    stage.receive(...numbers.map((correlationId) => ({ isResponse: true, correlationId, payload: text("x") })));
    assertEquals(stage.take(), ["one = x", `stray ${one}`, `stray ${late}`, "stray 99", `stray ${2n ** 60n}`]);
  },
});

Deno.test({
  name: "ClientSession reports a refused tell once",
  permissions,
  fn() {
    const stage = new ClientStage();
    stage.tell("one");
    stage.tell("two");
    const refusal = { targetActor: "a", fault: fault("full", 2) };
    stage.receive(refusal, refusal);
    assertEquals(stage.take(), ["two for a: full", "stray 0 full"]);
    assertEquals(stage.session.isIdle, false);
    stage.receive({ targetActor: "a", credit: { accepted: 2, messages: 40, bytes: 1e6 } });
    assertEquals(stage.session.isIdle, true);
  },
});

Deno.test({
  name: "on disconnect, ClientSession marks unwritten messages not-delivered and written ones unknown",
  permissions,
  fn() {
    const stage = new ClientStage();
    stage.ask("answered");
    stage.tell("acknowledged");
    stage.tell("told");
    stage.ask("asked");
    stage.flush();
    stage.receive({ isResponse: true, correlationId: 1, payload: text("yes") });
    stage.receive({ targetActor: "a", credit: { accepted: 2, messages: 40, bytes: 1e6 } });
    stage.tell("kept", "b");
    stage.ask("held", "b");
    assertEquals(stage.lose(), [
      "asked unknown",
      "held not-delivered",
      "told for a unknown",
      "kept for b not-delivered",
    ]);
    assertEquals(stage.lose(), []);
    assertEquals(stage.session.canTell(stage.session.windowOf("a")), false);
  },
});

Deno.test({
  name: "ClientSession.abandon() drops an ask, and sends a cancel frame only if it was cancelled",
  permissions,
  fn() {
    const stage = new ClientStage();
    const [one, two] = [stage.ask("one"), stage.ask("two")];
    stage.flush();
    const three = stage.ask("three");
    stage.session.abandon(one, false);
    stage.session.abandon(two, true);
    // It has not been written, but it will be.
    stage.session.abandon(three, false);
    const words = stage.flush().map(({ control, correlationId }) => `${control} ${correlationId}`);
    assertEquals(words, ["none 3", "cancel 2"]);
  },
});

Deno.test({
  name: "ClientSession enforces the limit on pending asks and signals when a slot frees up",
  permissions,
  fn() {
    const stage = new ClientStage({ asksMax: 2 });
    const room: string[] = [];
    stage.onRoom = (target) => room.push(target);
    const window = stage.session.windowOf("a");
    stage.ask("one");
    stage.ask("two", "b");
    assertEquals([stage.session.canAsk(window), stage.session.canTell(window)], [false, true]);
    stage.receive({ isResponse: true, correlationId: 1, payload: text("") });
    assertEquals([stage.session.canAsk(window), room], [true, ["all"]]);
  },
});

Deno.test({
  name: "ClientSession blocks sends while its write buffer is full and signals when it drains",
  permissions,
  fn() {
    const stage = new ClientStage({ sendBytesMax: 100 });
    const room: string[] = [];
    stage.onRoom = (target) => room.push(target);
    stage.tell("x".repeat(200));
    assertEquals(stage.session.canTell(stage.session.windowOf("b")), false);
    stage.flush();
    assertEquals([stage.session.canTell(stage.session.windowOf("b")), room], [true, ["all"]]);
  },
});

Deno.test({
  name: "ClientSession sends nothing new after a goodbye, and still accepts replies",
  permissions,
  fn() {
    const stage = new ClientStage();
    const one = stage.ask("one");
    stage.receive({ control: "goodbye" });
    assertEquals([stage.session.isClosing, stage.session.canTell(stage.session.windowOf("a"))], [true, false]);
    stage.receive({ isResponse: true, correlationId: one, payload: text("1") });
    assertEquals(stage.take(), ["goodbye", "one = 1"]);
  },
});

Deno.test({
  name: "ClientSession throws for client-only frames, and for credit or faults of unknown targets",
  permissions,
  fn() {
    const wrong = [
      { messageType: "Ask", targetActor: "a", correlationId: 1 },
      {},
      { targetActor: "never", credit: { accepted: 0, messages: 9, bytes: 9 } },
      { targetActor: "never", fault: fault("full", 1) },
    ];
    for (const envelope of wrong) assertThrows(() => new ClientStage().receive(envelope), WireError);
  },
});

Deno.test({
  name: "SendWindow allows as many messages as it has credit for, and a grant adds more",
  permissions,
  fn() {
    const window = new SendWindow<string>("a", 2, 1_000);
    window.spend(10);
    window.spend(10);
    assertEquals(window.hasRoom, false);
    assertEquals(window.grant({ accepted: 1, messages: 3, bytes: 1_010 }), true);
    assertEquals(window.hasRoom, true);
    window.spend(10);
    assertEquals(window.hasRoom, false);
  },
});

Deno.test({
  name: "SendWindow lets one message exceed its byte credit and then blocks",
  permissions,
  fn() {
    const window = new SendWindow<string>("a", 10, 100);
    window.spend(99);
    assertEquals(window.hasRoom, true);
    window.spend(1_000_000);
    assertEquals(window.hasRoom, false);
    assertEquals(window.grant({ accepted: 1, messages: 10, bytes: 199 }), false);
    assertEquals(window.grant({ accepted: 2, messages: 12, bytes: 1_000_199 }), true);
  },
});

Deno.test({
  name: "SendWindow ignores a smaller, late or duplicate credit grant",
  permissions,
  fn() {
    const window = new SendWindow<string>("a", 2, 1_000);
    window.spend(1);
    window.grant({ accepted: 1, messages: 9, bytes: 9_000 });
    assertEquals(window.grant({ accepted: 0, messages: 1, bytes: 1 }), false);
    for (let n = 0; n < 8; n++) {
      assertEquals(window.hasRoom, true);
      window.spend(1);
    }
    assertEquals(window.hasRoom, false);
  },
});

Deno.test({
  name: "SendWindow throws for a grant that acknowledges unsent messages",
  permissions,
  fn() {
    const window = new SendWindow<string>("a", 2, 1_000);
    window.spend(1);
    assertThrows(() => window.grant({ accepted: 2, messages: 9, bytes: 9 }), WireError);
  },
});

Deno.test({
  name: "SendWindow remembers tells until they are acknowledged or refused, and tracks which were written",
  permissions,
  fn() {
    const window = new SendWindow<string>("a", 10, 1_000);
    window.spendOnTell(1, "one", 1);
    window.spend(1); // an ask: it has an answer of its own
    window.spendOnTell(1, "three", 3);
    window.spendOnTell(1, "four", 4);
    window.spendOnTell(1, "five", 5);
    assertEquals(window.unacknowledged, 4);
    window.grant({ accepted: 2, messages: 12, bytes: 1_002 });
    assertEquals(
      [window.unacknowledged, window.refuse(1), window.refuse(4), window.refuse(4)],
      [3, undefined, "four", undefined],
    );
    assertEquals(window.takeUnacknowledged(4), [
      { item: "three", isWritten: true },
      { item: "five", isWritten: false },
    ]);
    assertEquals([window.unacknowledged, window.takeUnacknowledged(9)], [0, []]);
  },
});

Deno.test({
  name: "SendWindow keeps its memory small over many tells",
  permissions,
  fn() {
    const window = new SendWindow<number>("a", 1e9, 1e9);
    for (let n = 1; n <= 100_000; n++) {
      window.spendOnTell(1, n, n);
      // One is always under way, so the queue is never empty.
      if (n > 1) window.grant({ accepted: n - 1, messages: 1e9, bytes: 1e9 });
      assertEquals(window.unacknowledged, 1);
    }
    assertEquals(window.takeUnacknowledged(0), [{ item: 100_000, isWritten: false }]);
  },
});

Deno.test("an ask that has timed out counts as in flight until it is acknowledged or the connection is lost", () => {
  const stage = new ClientStage();
  const window = stage.session.windowOf("a");
  for (const text of ["first", "second"]) stage.ask(text);
  window.askTimedOut(1);
  assertEquals(window.hasTimedOutAsk, true);
  stage.receive({ targetActor: "a", credit: { accepted: 1, messages: 33, bytes: 262_144 } });
  assertEquals(window.hasTimedOutAsk, false);
  window.askTimedOut(2);
  stage.lose();
  assertEquals(window.hasTimedOutAsk, false);
});

Deno.test({
  name: "ClientSession keeps the slot of a timed-out ask until its answer, unless the server is Cinema-rs",
  permissions,
  fn() {
    function limitsOf(stage: ClientStage) {
      const correlationId = stage.ask("late");
      stage.session.abandon(correlationId, false, true);
      const afterTimeout = stage.session.reachedAskLimit;
      stage.receive({ isResponse: true, correlationId, payload: text("x") });
      return { afterTimeout, afterAnswer: stage.session.reachedAskLimit };
    }
    assertEquals(limitsOf(new ClientStage({ asksMax: 1 })), { afterTimeout: 1, afterAnswer: undefined });
    assertEquals(limitsOf(new ClientStage({ asksMax: 1 }, true)), { afterTimeout: undefined, afterAnswer: undefined });
  },
});
