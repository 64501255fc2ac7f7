import { assertRejects } from "@std/assert";
import { ActorSystem, ask, AskTimeoutError, LateReply, MethodActor } from "../../../mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/dirty_buffers.ts";

needs("net");

class Mute extends MethodActor {
  report(): LateReply<string> {
    return new LateReply();
  }
}
const MuteProtocol = protocol(Mute, ["report"]);

Deno.test("a remote ask's timeout error shows where options go if the message has a `timeout` field", async () => {
  await using system = new ActorSystem();
  await using server = await RemoteServer.bind("127.0.0.1:0");
  server.register("mute", system.spawn(() => new Mute()), MuteProtocol);
  await using client = await RemoteClient.connect(`127.0.0.1:${server.address.port}`);
  const mute = ask(client.remoteAddr("mute", MuteProtocol));
  await assertRejects(() => mute.report({ timeout: 60_000 }, { timeout: 1 }), AskTimeoutError, "({}, { timeout })");
});
