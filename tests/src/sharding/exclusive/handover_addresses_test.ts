// Addresses in the state of a handover.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { type AddrOf, ask, MethodActor } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
import { recordLog } from "../../../support/recorded_log.ts";
import { senderAndHost } from "../routing/sender_and_host.ts";

class Connection extends MethodActor {
  ping(): string {
    return "pong";
  }
}

class Device extends MethodActor {
  connection: AddrOf<Connection> | undefined;

  constructor(connection?: AddrOf<Connection>) {
    super();
    this.connection = connection;
  }
  claim({ connection }: { connection: AddrOf<Connection> }): void {
    this.connection = connection;
  }
  async ping(): Promise<string> {
    return this.connection === undefined ? "offline" : await ask(this.connection).ping();
  }
}
const Devices = entity<Device>("device");

/** Connects a device on one node, moves its key from "host" to "heir", and pings it. */
async function pingAfterMove(connectedTo: "sender" | "host" | "heir", { isExposed }: { isExposed: boolean }) {
  const { sim, start, ...first } = await senderAndHost();
  const nodes = { ...first, heir: await start("heir") };
  const hostOn = (name: "host" | "heir") =>
    nodes[name].hostInMemory(
      Devices,
      (_key, state?: { connection: AddrOf<Connection> | undefined }) => new Device(state?.connection),
      {
        handover: ({ connection }) => ({ connection }),
      },
    );
  hostOn("host");
  const entities = nodes[connectedTo];
  if (isExposed) entities.node!.expose(Connection, ["ping"]);
  await sim.run(ask(entities.at(Devices, "a")).claim({ connection: entities.system.spawn(() => new Connection()) }));
  hostOn("heir");
  await sim.run(nodes.host.close());
  return await sim.run(ask(nodes.sender.at(Devices, "a")).ping());
}

Deno.test("a handover carries the address of an actor on the old node, the new one, or a third", async () => {
  for (const node of ["host", "heir", "sender"] as const) {
    assertEquals(await pingAfterMove(node, { isExposed: true }), "pong", node);
  }
});

Deno.test("a handover logs the loss of a state whose address is not exposed", async () => {
  using log = recordLog();
  assertEquals(await pingAfterMove("host", { isExposed: false }), "offline");
  assertStringIncludes(log.records.find(({ code }) => code === "state-lost")!.message, "expose(Connection");
});
