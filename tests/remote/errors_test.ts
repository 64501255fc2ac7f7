import { assertEquals, assertInstanceOf } from "@std/assert";
import { CinemaError } from "../../mod.ts";
import { HandshakeError } from "../../remote/errors.ts";
import "../support/dirty_buffers.ts";

Deno.test({
  name: "HandshakeError carries a code, a message and a cause",
  permissions: "none",
  fn() {
    const cause = new Error("reset");
    const error = new HandshakeError("closed", "The peer closed the connection during the handshake", { cause });
    assertInstanceOf(error, CinemaError);
    assertEquals([error.name, error.code, error.cause], ["HandshakeError", "closed", cause]);
    assertEquals(error.message, "The peer closed the connection during the handshake");
  },
});
