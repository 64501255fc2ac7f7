import { assertEquals, assertLess } from "@std/assert";
import { Cluster } from "../../support/cluster_nodes.ts";
import { DeskProtocol } from "../../support/desk.ts";
import type { Transport } from "../../../remote/mod.ts";
import { inProcess } from "../../../remote/transport/transport.ts";

const LARGE = "x".repeat(100_000);

/**
 * A transport whose connections hold up what is written, as `hold` says for each write; all that follows waits, too.
 */
function holding(transport: Transport, hold: (bytes: number) => Promise<void> | undefined): Transport {
  return inProcess({
    listen: (address, options) => transport.listen(address, options),
    connect: async (address, options) => {
      const connection = await transport.connect(address, options);
      const closed = Promise.withResolvers<void>();
      return {
        remote: connection.remote,
        read: () => connection.read(),
        close: () => {
          closed.resolve();
          connection.close();
        },
        write: async (bytes) => {
          await Promise.race([hold(bytes.length), closed.promise]);
          await connection.write(bytes);
        },
      };
    },
  });
}

Deno.test("a large message that is stuck on the way holds up no message to another actor", async () => {
  await using cluster = new Cluster();
  const vanish = (bytes: number) => bytes > 50_000 ? new Promise<void>(() => {}) : undefined;
  const [a, b] = [cluster.node("a"), cluster.node("b", { through: (transport) => holding(transport, vanish) })];
  await cluster.run(a.join([]));
  for (const name of ["large", "small"]) a.register(name, cluster.desk(), DeskProtocol);
  await cluster.run(b.join(["a:7000"]));
  const [large, small] = ["large", "small"].map((name) => cluster.at(b, name));
  assertEquals(await cluster.run(large!.send({ type: "echo", text: "first" })), "first");
  const stuck = large!.send({ type: "echo", text: LARGE }, { timeout: 30_000 }).catch(({ outcome }) => outcome);
  for (let second = 0; second < 20; second++) {
    const from = cluster.clock.now();
    assertEquals(await cluster.run(small!.send({ type: "echo", text: `${second}` })), `${second}`);
    assertLess(cluster.clock.now() - from, 50);
    await cluster.clock.advance(1_000);
  }
  assertEquals(await cluster.run(stuck), "unknown");
  assertEquals(await cluster.run(large!.send({ type: "echo", text: "again" })), "again");
});

Deno.test("messages of all sizes reach an actor in the order in which they were sent", async () => {
  await using cluster = new Cluster();
  // Small ones are slow, so that a large one could overtake them.
  const delay = (bytes: number) =>
    bytes > 50_000 ? undefined : new Promise<void>((resolve) => void cluster.clock.schedule(20, resolve));
  const [a, b] = [cluster.node("a", { through: (transport) => holding(transport, delay) }), cluster.node("b")];
  await cluster.run(b.join([]));
  await cluster.run(a.join(["b:7000"]));
  b.register("desk", cluster.desk({ capacity: 1 }), DeskProtocol);
  await cluster.known(a, "desk");
  const desk = cluster.at(a, "desk");
  const sent: Promise<unknown>[] = [];
  const expected: number[] = [];
  for (let n = 0; n < 300; n++) {
    const padding = n % 7 === 3 || n % 50 > 45 ? LARGE : "";
    sent.push(desk.doSend({ type: "note", n, padding }));
    expected.push(n);
    if (n % 11 === 0) sent.push(desk.send({ type: "echo", text: padding }));
    if (n % 60 === 0) await cluster.clock.advance(n);
  }
  await cluster.run(Promise.all(sent));
  await cluster.clock.advance(1_000);
  assertEquals(cluster.notes, expected);
});
