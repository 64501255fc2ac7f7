/**
 * A program that runs in a released commit as well as in this checkout. It prints a line when it is ready.
 *
 * - `fill STORE COUNT` leaves workflows in every status, and exits;
 * - `host STORE` prints a line before it opens the store, and hosts those workflows until it is killed.
 *
 * @module
 */

import { ActorSystem, type Message, Rejection } from "@cinema/cinema";
import {
  Entities,
  PostgresStore,
  SqliteStore,
  type Workflow,
  workflow,
  type WorkflowContext,
} from "@cinema/cinema/durable";
import { postgresJs } from "../postgres/clients.ts";

export interface Post extends Message<number> {
  readonly type: "post";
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
  await using entities = await Entities.open(system, { store });
  entities.host(Orders, order);
  console.log("ready");
  await (mode === "fill" ? fill(entities, Number(count)) : Deno.stdin.readable.pipeTo(new WritableStream()));
}

if (import.meta.main) {
  await main(Deno.args);
  Deno.exit();
}
