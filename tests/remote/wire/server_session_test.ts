import { assert, assertEquals, assertThrows } from "@std/assert";
import type { WireEnvelope } from "../../../remote/wire/envelope.ts";
import { Budget, ReceiveWindow } from "../../../remote/wire/receive_window.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import { forSeeds } from "../../support/seeded.ts";
import { ClientStage, ServerStage } from "../../support/sessions.ts";
import "../../support/dirty_buffers.ts";

const permissions = "none";
const reason = { code: "refused", message: "no", name: "Error", detail: "" } as const;
const ask = (correlationId: number, target = "a"): Partial<WireEnvelope> => ({
  messageType: "Ask",
  targetActor: target,
  correlationId,
});
const tell = (target = "a"): Partial<WireEnvelope> => ({ messageType: "Tell", targetActor: target });

Deno.test({
  name: "ServerSession numbers messages per target and reports a failed tell by its sequence number",
  permissions,
  fn() {
    const stage = new ServerStage();
    stage.receive(tell(), tell("b"), ask(1), tell());
    assertEquals(stage.inbound.map(({ envelope, sequence }) => `${envelope.targetActor}${sequence}`), [
      "a1",
      "b1",
      "a2",
      "a3",
    ]);
    stage.session.fault(stage.inbound[3]!, reason);
    const [frame] = stage.flush();
    assertEquals([frame?.targetActor, frame?.isResponse, frame?.fault], ["a", false, { ...reason, sequence: 3 }]);
  },
});

Deno.test({
  name: "ServerSession answers an ask once: a reply, a fault, or nothing when it was cancelled",
  permissions,
  fn() {
    const stage = new ServerStage();
    stage.receive(ask(1), ask(2), ask(3));
    const [one, two, three] = stage.inbound;
    const taken: unknown[] = [];
    three!.cancel = (why) => taken.push(why);
    stage.receive({ control: "cancel", correlationId: 3 }, { control: "cancel", correlationId: 99 });
    assert(taken.length === 1 && taken[0] instanceof Error);
    for (let twice = 0; twice < 2; twice++) {
      stage.session.reply(one!, new Uint8Array([7]));
      stage.session.fault(two!, reason);
      stage.session.reply(three!, new Uint8Array([7]));
    }
    const frames = stage.flush();
    assertEquals(frames.map(({ correlationId, fault, isResponse }) => [correlationId, fault?.code, isResponse]), [
      [1, undefined, true],
      [2, "refused", true],
    ]);
  },
});

Deno.test({
  name: "ServerSession cancels pending asks when the connection is lost",
  permissions,
  fn() {
    const stage = new ServerStage();
    stage.receive(ask(1), ask(2));
    const taken: unknown[] = [];
    for (const message of stage.inbound) message.cancel = (why) => taken.push(why);
    stage.session.lost("gone");
    stage.session.lost("gone");
    assertEquals(taken, ["gone", "gone"]);
    assertEquals(stage.flush(), []);
  },
});

Deno.test({
  name: "ServerSession answers an ask beyond asksMax with a busy fault",
  permissions,
  fn() {
    const stage = new ServerStage({ asksMax: 2 });
    stage.receive(ask(1), ask(2), ask(3));
    assertEquals(stage.inbound.length, 2);
    const [frame] = stage.flush();
    assertEquals([frame?.correlationId, frame?.fault?.code], [3, "busy"]);
    stage.session.reply(stage.inbound[0]!, new Uint8Array(0));
    stage.receive(ask(4));
    assertEquals(stage.inbound.length, 3);
  },
});

Deno.test({
  name: "ServerSession grants credit when half a window is used, or on grantAll()",
  permissions,
  fn() {
    const stage = new ServerStage({ messages: 4 });
    stage.receive(tell(), tell(), tell("b"));
    const [one, two, three] = stage.inbound;
    stage.session.acknowledge(one!);
    assertEquals(stage.flush(), []);
    stage.session.acknowledge(two!);
    stage.session.acknowledge(three!);
    assertEquals(stage.flush().map(({ targetActor, credit }) => [targetActor, credit?.accepted]), [["a", 2]]);
    stage.session.grantAll();
    stage.session.grantAll();
    assertEquals(stage.flush().map(({ targetActor, credit }) => [targetActor, credit?.accepted]), [["b", 1]]);
  },
});

Deno.test({
  name: "ServerSession throws for a reused correlation id, a reply or an empty envelope",
  permissions,
  fn() {
    const wrong: Partial<WireEnvelope>[][] = [
      [ask(1), ask(1)],
      [{ ...ask(1), isResponse: true }],
      [{}],
      [{ targetActor: "a", credit: { accepted: 1, messages: 1, bytes: 1 } }],
      [{ control: "goodbye" }],
    ];
    const stage = () => new ServerStage({ isOffered: () => false });
    for (const envelopes of wrong) assertThrows(() => stage().receive(...envelopes), WireError);
  },
});

Deno.test({
  name: "ServerSession truncates the text of a fault, and leaves out a detail that would not fit",
  permissions,
  fn() {
    const stage = new ServerStage({ frameBytesMax: 8_000 });
    stage.receive(tell());
    stage.session.fault(stage.inbound[0]!, { ...reason, message: "x".repeat(100_000), detail: "y".repeat(2_000) });
    const [frame] = stage.flush();
    assertEquals([frame?.fault?.message.length, frame?.fault?.detail], [4_096, ""]);
  },
});

Deno.test({
  name: "client and server sessions deliver each message once, in order and within credit, with slow actors",
  permissions,
  async fn() {
    await forSeeds(100, (random) => {
      const client = new ClientStage({ windowMessages: 4, windowBytes: 200 });
      const server = new ServerStage({ messages: 4, messagesMax: 16, bytes: 200 });
      const targets = ["a", "b", "c"];
      const total = 60;
      const sent: Record<string, string[]> = { a: [], b: [], c: [] };
      const handled: Record<string, string[]> = { a: [], b: [], c: [] };
      let asked = 0;
      let settled = 0;
      const done = () => targets.every((target) => handled[target]!.length === total) && client.session.isIdle;
      for (let turn = 0; turn < 100_000 && !done(); turn++) {
        const target = random.pick(targets);
        const window = client.session.windowOf(target);
        const word = `${sent[target]!.length}`.padEnd(1 + random.below(60));
        if (random.below(2) === 0 && sent[target]!.length < total && client.session.canAsk(window)) {
          sent[target]!.push(word);
          if (random.below(2) === 0) client.tell(word, target);
          else asked++, client.ask(word, target);
        }
        if (random.below(3) === 0) { for (const frame of client.flush()) server.session.receive(frame); }
        if (random.below(2) === 0) settled += handleOne(server, handled, random.below(3));
        if (random.below(10) === 0) server.session.grantAll();
        if (random.below(3) === 0) { for (const frame of server.flush()) client.session.receive(frame); }
      }
      assertEquals(handled, sent);
      assertEquals([settled, client.take().filter((line) => line.includes("=")).length], [3 * total, asked]);
      assertEquals(client.lose(), []);
    });
  },
});

/** Lets the first message of some target be taken, and answered. */
function handleOne(server: ServerStage, handled: Record<string, string[]>, at: number): number {
  const message = server.inbound.find(({ envelope }) => envelope.targetActor === ["a", "b", "c"][at]);
  if (message === undefined) return 0;
  server.inbound.splice(server.inbound.indexOf(message), 1);
  handled[message.envelope.targetActor]!.push(new TextDecoder().decode(message.envelope.payload));
  server.session.acknowledge(message);
  if (server.session.isAsk(message)) server.session.reply(message, message.envelope.payload);
  return 1;
}

Deno.test({
  name: "ServerSession limits the number of unknown target names but not of routed ones",
  permissions,
  fn() {
    const stage = new ServerStage({ isOffered: (target) => target.startsWith("desk") });
    for (let n = 0; n < 4_096; n++) stage.receive(tell(`desk ${n}`), tell(`nobody ${n}`));
    for (let n = 4_096; n < 10_000; n++) stage.receive(tell(`desk ${n}`));
    stage.receive(tell("nobody 7"));
    assertEquals(stage.inbound.length, 14_097);
    stage.flush();
    stage.receive(tell("one too many"), { ...ask(3), targetActor: "another" }, tell("desk 10000"));
    assertEquals(stage.inbound.length, 14_098);
    const [told, asked, ...more] = stage.flush();
    assertEquals([told?.targetActor, told?.fault?.code, told?.fault?.sequence], ["one too many", "no-such-actor", 1]);
    assertEquals([asked?.correlationId, asked?.fault?.code, more], [3, "no-such-actor", []]);
    assert(told?.fault?.message.includes("4096 unknown names"), told?.fault?.message);
  },
});

const limits = { messages: 4, messagesMax: 16, bytes: 1_000 };

Deno.test({
  name: "ReceiveWindow throws when a sender exceeds its message or byte credit",
  permissions,
  fn() {
    const window = new ReceiveWindow("a", limits, new Budget(1e6));
    for (let n = 1; n <= 4; n++) assertEquals(window.receive(10), n);
    assertThrows(() => window.receive(10), WireError);
    const bytes = new ReceiveWindow("a", limits, new Budget(1e6));
    bytes.receive(999);
    bytes.receive(5_000); // one of any size may pass while there is room
    assertThrows(() => bytes.receive(0), WireError);
  },
});

Deno.test({
  name: "ReceiveWindow is due to grant credit once half the window is used",
  permissions,
  fn() {
    const window = new ReceiveWindow("a", limits, new Budget(1e6));
    window.accept(window.receive(1), 1);
    assertEquals([window.hasUnacknowledged, window.isDue], [true, false]);
    window.accept(window.receive(1), 1);
    assertEquals(window.isDue, true);
    assertEquals(window.grant().accepted, 2);
    assertEquals([window.hasUnacknowledged, window.isDue], [false, false]);
    window.accept(window.receive(600), 600);
    assertEquals(window.isDue, true);
  },
});

Deno.test({
  name: "ReceiveWindow doubles for an actor that keeps up, to a bound, and halves for one that lets messages wait",
  permissions,
  fn() {
    const window = new ReceiveWindow("a", limits, new Budget(1e6));
    const room = () => {
      const { accepted, messages } = window.grant();
      return messages - accepted;
    };
    const keepUp = (count: number) => {
      for (let n = 0; n < count; n++) window.accept(window.receive(0), 0);
    };
    keepUp(4);
    assertEquals(room(), 8);
    keepUp(8);
    assertEquals(room(), 16);
    keepUp(16);
    assertEquals(room(), 16);
    for (let n = 0; n < 16; n++) window.receive(0);
    window.accept(29, 0);
    // What was granted stays granted.
    assertEquals(window.grant(), { accepted: 29, messages: 44, bytes: 1_000 });
    for (let n = 30; n <= 44; n++) window.accept(n, 0);
    assertEquals(room() <= 16, true);
  },
});

Deno.test({
  name: "ReceiveWindow acknowledges only contiguous sequence numbers",
  permissions,
  fn() {
    const window = new ReceiveWindow("a", limits, new Budget(1e6));
    for (let n = 0; n < 4; n++) window.receive(1);
    window.accept(3, 1);
    window.accept(2, 1);
    assertEquals([window.hasUnacknowledged, window.grant().accepted], [false, 0]);
    window.accept(1, 1);
    assertEquals(window.grant().accepted, 3);
    window.accept(4, 1);
    assertEquals(window.grant().accepted, 4);
  },
});

Deno.test({
  name: "ReceiveWindow grants less as the memory budget runs out, but never zero",
  permissions,
  fn() {
    const budget = new Budget(1_000);
    const window = new ReceiveWindow("a", { messages: 100, messagesMax: 100, bytes: 1_000 }, budget);
    budget.add(750);
    for (let n = 0; n < 100; n++) window.accept(window.receive(0), 0);
    assertEquals(window.grant(), { accepted: 100, messages: 125, bytes: 1_000 });
    budget.add(250);
    for (let n = 0; n < 25; n++) window.accept(window.receive(0), 0);
    assertEquals(window.grant().messages, 126);
    budget.add(-1_000);
    window.accept(window.receive(0), 0);
    assertEquals(window.grant(), { accepted: 126, messages: 226, bytes: 1_000 });
  },
});

Deno.test({
  name: "Budget charges its parent budget, and clear() releases everything",
  permissions,
  fn() {
    const all = new Budget(100);
    const [one, other] = [new Budget(80, all), new Budget(80, all)];
    one.add(60);
    other.add(30);
    assertEquals([one.isSpent, other.isSpent, all.used], [false, false, 90]);
    other.add(10);
    assertEquals([one.isSpent, one.free, all.free], [true, 0, 0]);
    one.clear();
    assertEquals([one.used, all.used, other.isSpent], [0, 40, false]);
    assertEquals(other.free, 0.5);
  },
});

Deno.test({
  name: "ServerSession lets the asks of a service use twice asksMax, and no more",
  permissions,
  fn() {
    const stage = new ServerStage({ asksMax: 2, isService: (target) => target === "service" });
    stage.receive(ask(1), ask(2), ask(3), ...[4, 5, 6, 7].map((id) => ask(id, "service")));
    const refused = stage.flush().filter(({ fault }) => fault?.code === "busy");
    assertEquals(refused.map(({ correlationId }) => correlationId), [3, 6, 7]);
  },
});
