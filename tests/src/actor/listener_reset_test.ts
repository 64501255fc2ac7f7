import { assertEquals } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:net";
import { ActorSystem } from "../../../mod.ts";
import { needs } from "../../support/permissions.ts";
import { Scripted } from "../../support/scripted.ts";

needs("net");

Deno.test("an attached listener accepts the next client after one has reset its connection", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { hostname, port } = listener.addr;
  const rude = connect(port, hostname, () => rude.resetAndDestroy());
  await once(rude, "close");
  using polite = await Deno.connect({ hostname, port });
  const outcome = Promise.withResolvers<unknown>();
  const item = (conn: Deno.TcpConn) => {
    if (conn.remoteAddr.port === polite.localAddr.port) outcome.resolve("accepted");
    conn.close();
  };
  await using system = new ActorSystem();
  system.spawn(() => new Scripted({ started: (ctx) => ctx.addStream(listener, { item, failed: outcome.resolve }) }));
  assertEquals(await outcome.promise, "accepted");
});
