import "../../support/dirty_buffers.ts";
import { assert, assertEquals, assertThrows } from "@std/assert";
import { wireRoute } from "../../../remote/wire/frame_writer.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import { SeededRandom } from "../../../src/testing/seeded_random.ts";
import { ClientStage, ServerStage } from "../../support/sessions.ts";

const permissions = "none";
const ask = (correlationId: number, key: string) => ({ messageType: "Ask", targetActor: "a", correlationId, key });

/** A session whose window of two messages is used up by the key "full". */
function blocked(): ServerStage {
  const stage = new ServerStage({ messages: 2 });
  stage.receive(ask(1, "full"), ask(2, "full"));
  stage.session.grantAll();
  assertEquals(stage.flush().map(({ key, credit }) => [key, credit?.messages]), [["full", 2]]);
  return stage;
}

function creditAfterLast(stage: ServerStage): number | undefined {
  stage.session.acknowledge(stage.inbound.at(-1)!);
  stage.session.grantAll();
  return stage.flush().at(-1)?.credit?.messages;
}

Deno.test("a grant that names a key allows eight more messages, and no ninth", { permissions }, () => {
  const stage = blocked();
  for (let id = 3; id <= 10; id++) stage.receive(ask(id, "other"));
  assertThrows(() => stage.receive(ask(11, "other")), WireError, "without credit");
});

Deno.test("only an open ask to another key gets its credit back before the blocking key", { permissions }, () => {
  const stage = blocked();
  assertEquals(creditAfterLast(stage), 2);
  stage.receive(ask(0, "other"));
  assertEquals(creditAfterLast(stage), 2);
  stage.receive(ask(3, "other"), { control: "cancel", correlationId: 3 });
  assertEquals(creditAfterLast(stage), 2);
  stage.receive(ask(4, "other"));
  assertEquals(creditAfterLast(stage), 3);
});

/** Returns the keys that the delayed grants name, after each target has got one message for each of `keys`. */
function namedKeys({ targets = 1, keys = ["full", "full"], bytes = 0 }): string[] {
  const stage = new ServerStage({ messages: 2 });
  const payload = new Uint8Array(bytes);
  let id = 0;
  for (let target = 0; target < targets; target++) {
    stage.receive(...keys.map((key) => ({ ...ask(++id, key), targetActor: `${target}`, payload })));
  }
  stage.session.grantAll();
  return stage.flush().map(({ key }) => key).filter((key) => key !== "");
}

Deno.test("a grant names no key if two keys of its window wait", { permissions }, () => {
  assertEquals(namedKeys({ keys: ["full", "other"] }), []);
});

Deno.test("a grant names no key if keys wait in more than eight windows", { permissions }, () => {
  assertEquals(namedKeys({ targets: 8 }).length, 8);
  assertEquals(namedKeys({ targets: 9 }), []);
});

Deno.test("a grant names no key if half of the receive budget is used", { permissions }, () => {
  assertEquals(namedKeys({ targets: 4, bytes: 60_000 }).length, 4);
  assertEquals(namedKeys({ targets: 5, bytes: 60_000 }), []);
});

Deno.test("passing keys stay within their bounds, and no waiting message is acknowledged", { permissions }, () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new SeededRandom(seed);
    const pick = (n: number) => Math.floor(random.next() * n);
    const client = new ClientStage({ windowMessages: 4, asksMax: 9_999 });
    const server = new ServerStage({ messages: 4, messagesMax: 8, asksMax: 9_999 });
    const window = client.session.windowOf("a");
    const waiting = server.inbound;
    for (let step = 0; step < 1_500; step++) {
      const action = pick(10);
      const key = `${pick(3)}`;
      // The keys take turns at being full.
      const at = waiting.findIndex(({ envelope }) => envelope.key === key && key !== `${(step >> 8) % 3}`);
      if (action < 3 && client.session.canAsk(window, key)) {
        const payload = new Uint8Array(pick(20) === 0 ? 60_000 : 1);
        const id = client.session.ask(window, wireRoute("Ask", "a"), payload, 0, "", { traceparent: "", key });
        if (pick(20) === 0) client.session.abandon(id, true);
      } else if (action === 3) server.receive(...client.flush());
      else if (action === 4) client.receive(...server.flush());
      else if (action === 5) server.session.grantAll();
      else if (at >= 0) server.session.acknowledge(waiting.splice(at, 1)[0]!);
      assert(waiting.length <= 16 && window.accepted < (waiting[0]?.sequence ?? Infinity), `seed ${seed}`);
    }
    server.receive(...client.flush());
    for (const message of waiting) server.session.acknowledge(message);
    server.session.grantAll();
    client.receive(...server.flush());
    assert(window.isAllAccepted && window.hasRoom && window.blockingKey === "", `seed ${seed}`);
  }
});
