// The addresses at which a server can be reached.

import "../../support/dirty_buffers.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { ConnectError, RemoteClient } from "../../../remote/mod.ts";
import { Office } from "../../support/desk.ts";
import { needs } from "../../support/permissions.ts";

needs("net");

Deno.test("a server that listens on 127.0.0.1 is reached there, and at no other address of its machine", async () => {
  await using office = await Office.open();
  const desk = await office.desk();
  assertEquals(await desk.send({ type: "echo", text: "here" }), "here");
  // On macOS, 127.0.0.1 is the only loopback address of IPv4.
  const hostname = Deno.build.os === "darwin" ? "::1" : "127.0.0.2";
  await assertRejects(() => RemoteClient.connect({ hostname, port: office.port }), ConnectError);
});
