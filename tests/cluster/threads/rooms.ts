/**
 * A thread module with entities: each says which thread it is on.
 * @module
 */

import { Actor, type Message } from "../../../mod.ts";
import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import "../../support/dirty_buffers.ts";

interface Where extends Message<string> {
  readonly type: "where";
}

export const Rooms: ReturnType<typeof entity<Where>> = entity<Where>("room");

export const RoomThreads: ThreadModule = threadModule(import.meta.url, async ({ system, node, use }) => {
  class Room extends Actor<Where> {
    where(): string {
      return node.id;
    }
  }
  use(await Entities.open(system, { node })).hostInMemory(Rooms, () => new Room());
});
