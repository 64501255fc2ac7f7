// An actor that accepts real sockets leaves no client waiting when it restarts or stops.

import { assertEquals } from "@std/assert";
import { SupervisorStrategy } from "../../../mod.ts";
import { needs } from "../../support/permissions.ts";
import { act, boom, Stage } from "../../support/scripted.ts";
import { until } from "../../support/patience.ts";

needs("net");

for (const ending of ["restarts", "stops"]) {
  Deno.test(`a client whose socket waits for its turn is disconnected when the server ${ending}`, async () => {
    await using stage = new Stage();
    const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const accept = listener.accept.bind(listener);
    const accepted = Promise.withResolvers<void>();
    listener.accept = () => accept().finally(accepted.resolve);
    const server = await stage.spawn(
      "server",
      {
        started(ctx) {
          if (ctx.restarts === 0) ctx.addStream(listener, { item: () => {} });
        },
      },
      { strategy: ending === "restarts" ? SupervisorStrategy.restart(3, 10_000) : SupervisorStrategy.stop },
    );
    server.doSend(act(() => accepted.promise.then(boom)));
    using client = await Deno.connect({ port: listener.addr.port });
    let isAnswered = false;
    const read = client.read(new Uint8Array(1)).finally(() => isAnswered = true);
    await until(() => isAnswered);
    assertEquals(await read, null);
  });
}
