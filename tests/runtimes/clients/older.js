// An earlier release reads what `leaks.js` has stored, and asks its remote actor. It takes the file and the port.

import assert from "node:assert/strict";
import { ask, MethodActor } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { protocol, RemoteClient } from "@cinema/cinema/remote";

class Till extends MethodActor {
  charge() {}
}
const Orders = workflow("order", (_, { step }) => step("charge", assert.fail));
await using entities = await Entities.open(Deno.args[0]);
entities.host(Orders);
await using client = await RemoteClient.connect(`127.0.0.1:${Deno.args[1]}`);
const till = ask(client.remoteAddr("till", protocol(Till, ["charge"])));

for (const shape of ["cause", "returned"]) {
  const outcomes = [entities.at(Orders, `axios.${shape}`).result(), till.charge({ client: "axios", shape })];
  for (const { value, reason } of await Promise.allSettled(outcomes)) {
    assert.equal((value?.[0].reason ?? reason.detail.cause).status, 402);
  }
}
