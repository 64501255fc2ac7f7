// A tell without a timeout waits until a node hosts its kind.

import { assertEquals } from "@std/assert";
import { MethodActor, tell } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
import { recordLog } from "../../../support/recorded_log.ts";
import { senderAndHost } from "./sender_and_host.ts";

class Inbox extends MethodActor {
  note(): void {}
}
const Inboxes = entity<Inbox>("inbox");

Deno.test("a tell that waits for a host is logged after 5 s, and not if a host comes sooner", async () => {
  for (const [waitMs, expected] of [[4_000, []], [6_000, ["inbox"]]] as const) {
    using log = recordLog();
    const { sim, sender, host } = await senderAndHost();
    const result = tell(sender.at(Inboxes, "a")).note();
    await sim.advance(waitMs);
    host.hostInMemory(Inboxes, () => new Inbox());
    assertEquals(await sim.run(result), "sent");
    await sim.advance(10_000);
    assertEquals(log.records.filter(({ code }) => code === "shard-stuck").map(({ subject }) => subject), [...expected]);
  }
});
