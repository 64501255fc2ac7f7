import { assertThrows } from "@std/assert";
import { RemoteServer } from "../../../remote/mod.ts";
import "../../support/dirty_buffers.ts";

Deno.test("new RemoteServer() throws an error that points to RemoteServer.bind()", { permissions: "none" }, () => {
  for (const args of [[], ["127.0.0.1:0"], ["127.0.0.1:0", {}, {}]]) {
    assertThrows(() => Reflect.construct(RemoteServer, args), TypeError, "await RemoteServer.bind(");
  }
});
