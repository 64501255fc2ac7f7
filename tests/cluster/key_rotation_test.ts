import { assertEquals } from "@std/assert";
import { ClusterClient, ClusterNode, type ClusterNodeOptions } from "../../cluster/mod.ts";
import { ActorSystem } from "../../mod.ts";
import { isUp } from "../support/cluster_nodes.ts";
import { Desk, DeskProtocol, Gates } from "../support/desk.ts";
import { needs } from "../support/permissions.ts";

needs("net");

/** A node on a free port, with a desk of its own under its name. */
async function join(
  id: string,
  system: ActorSystem,
  seeds: string[],
  options: ClusterNodeOptions,
): Promise<ClusterNode> {
  const node = new ClusterNode(id, "127.0.0.1:0", { preset: "local", ...options });
  node.register(`desk of ${id}`, system.spawn(() => new Desk([], new Gates())), DeskProtocol);
  await node.join(seeds);
  return node;
}

function echo(node: ClusterNode, id: string, text: string): Promise<string> {
  return new ClusterClient(node).remoteAddr(`desk of ${id}`, DeskProtocol).send({ type: "echo", text });
}

Deno.test("a rolling key rotation loses no member and no call", async () => {
  const [old, fresh] = ["old key", "new key"].map((text) => text.padEnd(32, "."));
  await using system = new ActorSystem();
  const options: ClusterNodeOptions[] = [
    { key: old! },
    { key: [old!, fresh!] },
    { key: [fresh!, old!] },
    { key: fresh! },
  ];
  const ids = ["one", "two", "three"];
  const nodes = [await join("one", system, [], options[0]!)];
  try {
    for (const id of ["two", "three"]) nodes.push(await join(id, system, [nodes[0]!.addr], options[0]!));
    for (const step of options.slice(1)) {
      for (let i = 0; i < nodes.length; i++) {
        await nodes[i]!.leave();
        nodes[i] = await join(ids[i]!, system, nodes.filter((_, j) => j !== i).map(({ addr }) => addr), step);
        for (const node of nodes) {
          for (const id of ids) {
            await node.waitForActor(`desk of ${id}`);
            assertEquals(await echo(node, id, id), id);
          }
          assertEquals(node.members.filter(isUp).map((member) => member.id).sort(), ids.toSorted());
        }
      }
    }
  } finally {
    await Promise.all(nodes.map((node) => node.leave()));
  }
});
