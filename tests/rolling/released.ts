/**
 * A program that runs in a released commit as well as in this checkout. It prints a line when it is ready.
 *
 * - `fill STORE COUNT` leaves workflows in every status, and exits;
 * - `host STORE` prints a line before it opens the store, and hosts those workflows until it is killed;
 * - `node STORE` is a node that hosts rooms without collections. Each line of its input is the key of a room to delete;
 * - `chat STORE` is a node that hosts chats and those workflows.
 *
 * @module
 */

import { ActorSystem, type Message, Rejection } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import {
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  PostgresStore,
  SqliteStore,
  type Workflow,
  workflow,
  type WorkflowContext,
} from "@cinema/cinema/durable";
import { toLines } from "../support/to_lines.ts";
import { postgresJs } from "../postgres/clients.ts";

export interface Post extends Message<number> {
  readonly type: "post";
}
export interface Close extends Message<string> {
  readonly type: "close";
}
export const Rooms: Entity<Post | Close> = entity<Post | Close>("room");

class OldRoom extends DurableActor<Post | Close, { last: number }> {
  post(): number {
    return -1;
  }
  close(_: Close, ctx: DurableContext<Post | Close>): string {
    ctx.delete();
    return "old";
  }
}

export const Chats: Entity<Post> = entity<Post>("chat");

export class ChatLog {
  count = 0;
  posted(_: { number: number }): void {
    this.count++;
  }
}

export class Chat extends DurableActor<Post, ChatLog> {
  post(): number {
    this.persist({ type: "posted", number: this.state.count + 1 });
    return this.state.count;
  }
}

export const Orders: Workflow<number, number, Post> = workflow<number, number, Post>("order");

/** The status in which an order stays. */
export function statusOf(n: number): "held" | "running" | "undone" | "done" {
  return n % 1_000 === 1 ? "held" : n % 10 === 2 ? "running" : n % 10 === 3 ? "undone" : "done";
}

export async function order(n: number, { step, receive }: WorkflowContext<number, Post>): Promise<number> {
  await step("charge", () => n);
  if (statusOf(n) === "held") throw new TypeError("A bug");
  if (statusOf(n) === "undone") throw new Rejection("No money");
  if (statusOf(n) === "running") await receive("post");
  return n;
}

/** Opens the store at a URL of PostgreSQL, or in a file. */
export function openStore(place: string): Promise<PostgresStore | SqliteStore> {
  return place.startsWith("postgres:") ? PostgresStore.open(postgresJs(place).client) : SqliteStore.open(place);
}

async function fill(entities: Entities, count: number): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: 200 }, async () => {
    for (let n = next++; n < count; n = next++) {
      const ref = entities.at(Orders, `${n}`);
      await ref.start(n);
      if (statusOf(n).endsWith("done")) await Promise.allSettled([ref.result()]);
    }
  }));
}

async function main([mode, place, count]: readonly string[]): Promise<void> {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  if (mode === "host") console.log("opening");
  await using store = await openStore(place!);
  if (mode === "fill" || mode === "host") {
    await using entities = await Entities.open(system, { store });
    entities.host(Orders, order);
    console.log("ready");
    return await (mode === "fill" ? fill(entities, Number(count)) : Deno.stdin.readable.pipeTo(new WritableStream()));
  }
  await using node = new ClusterNode("old", "127.0.0.1:0", { preset: "local" });
  await node.join([]);
  await using entities = await Entities.open(system, { store, node });
  if (mode === "node") entities.host(Rooms, () => new OldRoom({ last: 0 }));
  else {
    entities.host(Chats, () => new Chat(new ChatLog()));
    entities.host(Orders, order);
  }
  console.log(node.addr);
  for await (const key of toLines(Deno.stdin.readable)) {
    console.log(await entities.at(Rooms, key).send({ type: "close" }).catch(({ name }) => name));
  }
}

if (import.meta.main) {
  await main(Deno.args);
  Deno.exit();
}
