import { assertEquals } from "@std/assert";
import { ClientStage } from "../../support/sessions.ts";
import "../../support/dirty_buffers.ts";

const permissions = "none";
const text = (word: string): Uint8Array => new TextEncoder().encode(word);

Deno.test({
  name: "CinemaRsClientSession writes only envelope fields 1 to 6 and does not track written tells",
  permissions,
  fn() {
    const stage = new ClientStage({ windowMessages: Infinity, windowBytes: Infinity }, true);
    const one = stage.ask("one");
    stage.tell("two");
    stage.session.abandon(one, true);
    const frames = stage.flush();
    assertEquals(frames.map(({ senderNode, correlationId, control }) => [senderNode, correlationId, control]), [
      ["me", 1, "none"],
      ["me", 0, "none"],
    ]);
    stage.tell("three");
    assertEquals(stage.lose(), ["three for a not-delivered"]);
  },
});

Deno.test({
  name: "CinemaRsClientSession does not report a response to a tell as a stray reply",
  permissions,
  fn() {
    const stage = new ClientStage({ windowMessages: Infinity, windowBytes: Infinity }, true);
    stage.tell("one");
    stage.flush();
    stage.receive({ isResponse: true, payload: text("done") });
    stage.receive({ isResponse: true, correlationId: 7 });
    assertEquals(stage.take(), ["stray 7"]);
  },
});
