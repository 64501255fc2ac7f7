// The code of threads whose actor replies with the tenant of each call.

import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { type MessagesOf, MethodActor } from "../../../mod.ts";
import { type Protocol, protocol } from "../../../remote/mod.ts";
import { tenant } from "../../support/tenants.ts";
import "../../support/dirty_buffers.ts";

class Echo extends MethodActor {
  tenant(): string {
    return tenant();
  }
}

export const EchoProtocol: Protocol<MessagesOf<Echo>> = protocol(Echo, ["tenant"]);

export const TenantEchoes: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  node.register("echoes", system.spawn(() => new Echo()), EchoProtocol, { group: true });
});
