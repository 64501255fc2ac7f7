// Cluster nodes in virtual time, with the real wire protocol between them.

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, type MemoryStore } from "@cinema/cinema/durable";
import type { Connection } from "@cinema/cinema/remote";
import { Simulation } from "@cinema/cinema/testing";
import { recordingDials } from "../../../support/numbered_messages.ts";
import "../../../support/quiet.ts";

export interface SenderAndHost {
  readonly sim: Simulation;
  readonly sender: Entities;
  readonly host: Entities;
  /** The connections that the sender has dialled, oldest first. */
  readonly dialled: Connection[];
  /** Starts a further node. */
  start(name: string): Promise<Entities>;
}

/** Starts the nodes "sender" and "host", which host nothing yet. */
export async function senderAndHost(store?: MemoryStore): Promise<SenderAndHost> {
  const sim = new Simulation({ seed: 1, delayMs: [1, 1] });
  const dialled: Connection[] = [];
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const transport = name === "sender" ? recordingDials(process.transport, dialled) : process.transport;
      const node = new ClusterNode(name, process.addr, { ...process, transport });
      await node.join(["sender:7000"]);
      return await Entities.open(new ActorSystem(process), { node, store: store && process.reach(store) });
    });
  return { sim, sender: await start("sender"), host: await start("host"), dialled, start };
}

/** Returns the numbers from 0 to `count - 1`. */
export function range(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}
