import { assertEquals } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { engineOf } from "../../../cluster/node/cluster_node.ts";
import { FileService, type FilesMessage, FilesProtocol, marked } from "../../support/file_service.ts";
import { test } from "../../support/pure.ts";

const PUT = { type: "put", bytes: marked(1, 7) } as const;

/** A node whose first connection for messages to the node "server" cannot open until `heal()`. */
async function blockedNode() {
  const files = new FileService();
  const { sim, seen } = files;
  await files.cluster();
  const node = await sim.start("leaver", async (process) => {
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join(["server:7000"]);
    return node;
  });
  await sim.advance(2_000);
  const options = { name: "test", protocol: FilesProtocol, receive: () => seen.push(1) };
  engineOf(files.node).services.open<FilesMessage>(options);
  const service = engineOf(node).services.open<FilesMessage>(options);
  const fault = sim.blockConnections(["leaver"], ["server"]);
  assertEquals(service.tryTell("server", PUT), "sent");
  return { sim, seen, node, service, fault };
}

test("leave() takes under 2 s if only a tell of a service waits for a connection", async () => {
  const { sim, node } = await blockedNode();
  await sim.run(node.leave(), 2_000);
});

test("leave() waits for a slow connection if a tell of the program needs it", async () => {
  const { sim, seen, node, fault } = await blockedNode();
  assertEquals(new ClusterClient(node).remoteAddr("one", FilesProtocol).trySend(PUT), "sent");
  const left = node.leave();
  await sim.advance(2_500);
  fault.heal();
  await sim.run(left);
  assertEquals(seen, [1, 7]);
});

test("leave() waits for a slow connection if an ask of a service needs it", async () => {
  const { sim, seen, node, service, fault } = await blockedNode();
  const done = Promise.all([service.ask("server", PUT, { key: "" }), node.leave()]);
  await sim.advance(2_500);
  fault.heal();
  await sim.run(done);
  assertEquals(seen, [1, 1]);
});

test("a leaving node fails an ask immediately if the port of its receiver refuses connections", async () => {
  const files = new FileService();
  const { sim } = files;
  await files.cluster();
  const node = await sim.start("leaver", async (process) => {
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join(["server:7000"]);
    return node;
  });
  await sim.advance(2_000);
  sim.crash("server", { isFast: true });
  const asked = new ClusterClient(node).remoteAddr("one", FilesProtocol).send(PUT).catch(({ outcome }) => outcome);
  await sim.run(node.leave(), 100);
  assertEquals(await asked, "not-delivered");
});
