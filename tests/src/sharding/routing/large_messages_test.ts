import { assertEquals } from "@std/assert";
import { MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, entity, MemoryStore } from "@cinema/cinema/durable";
import { test } from "../../../support/pure.ts";
import { senderAndHost } from "./sender_and_host.ts";

class Archive extends MethodActor {
  store(_: { text: string }): Promise<void> {
    return new Promise(() => {});
  }
}

class DurableArchive extends DurableMethodActor<object> {
  store(_: { text: string }): Promise<void> {
    return new Promise(() => {});
  }
}

for (const isDurable of [false, true]) {
  test(`the mailbox of ${isDurable ? "a durable" : "an in-memory"} actor by key takes 16 MiB from other nodes`, async () => {
    const { sim, sender, host } = await senderAndHost(isDurable ? new MemoryStore() : undefined);
    const Archives = entity<Archive>("large archive");
    const DurableArchives = entity<DurableArchive>("large durable archive");
    if (isDurable) host.host(DurableArchives, () => new DurableArchive({}));
    else host.hostInMemory(Archives, () => new Archive());
    await sim.advance(2_000);
    const text = "x".repeat(4_150_000);
    const store = (n: number) =>
      isDurable
        ? tell(sender.at(DurableArchives, "a", { idempotencyKey: `${n}` })).store({ text }, { timeout: 200 })
        : tell(sender.at(Archives, "a")).store({ text }, { timeout: 200 });
    let sent = 0;
    while (sent < 7 && await sim.run(store(sent)) === "sent") sent++;
    // One more is being handled.
    assertEquals(sent, 5);
  });
}
