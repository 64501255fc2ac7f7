// Repeatedly kills a process that runs order workflows on one store, and compares the external service's effects with
// the outcomes of the orders.

import { assert, assertEquals } from "@std/assert";
import type { Random } from "../../mod.ts";
import { runKillable } from "./killable.ts";
import { type Done, type Ends, isRefused, type Ledger, type Shift, STOCK } from "./orders.ts";
import { toLines } from "./to_lines.ts";

export interface OrderKills {
  readonly folder: string;
  readonly random: Random;
  readonly orders: number;
  readonly kills: number;
  /** How long a process lives at most after it has opened its store. */
  readonly livesMs: number;
  readonly killed?: (kills: number) => void;
}

/**
 * Runs orders while processes are killed, and asserts that each ends as done or undone with every effect performed
 * once. Returns the service's ledger.
 */
export async function orderUnderKills({ folder, random, orders, kills, livesMs, killed }: OrderKills): Promise<Ledger> {
  await using service = await Service.start(Math.floor(random.next() * 1e9));
  const { host } = new URL(service.address);
  const rights = [`--allow-read=${folder}`, `--allow-write=${folder}`, `--allow-net=${host}`];
  const refused = Array.from({ length: orders }, (_, order) => order).filter(isRefused);
  const expectedErrors = new Set(refused.map((n) => `Workflow /order/${n} has failed: Nobody can bring it there`));
  let ends: Ends | undefined;
  for (let life = 1; life <= kills + 1; life++) {
    const isLast = life > kills;
    // Each process starts some new orders, and resumes older ones.
    const count = Math.ceil(orders * Math.min(1, life / kills));
    const argument: Shift = { path: `${folder}/store.db`, service: service.address, orders: count, isLast };
    const program = new URL("orders_process.ts", import.meta.url);
    await runKillable({ program, rights, argument, isLast, expectedErrors }, (line, kill) => {
      if (line === "open") {
        if (!isLast) setTimeout(kill, random.next() * livesMs);
      } else ends = JSON.parse(line);
    });
    if (!isLast) killed?.(life);
  }
  const expected = Array.from({ length: orders }, (_, order) => isRefused(order) ? "undone" : "done");
  assertEquals(ends!.kinds, expected);
  assertEquals(ends!.left, STOCK - expected.filter((kind) => kind === "done").length);
  const ledger = await service.ledger();
  checkEffects(ledger.done, orders);
  return ledger;
}

/** Each order was charged once, and either shipped or refunded once. */
function checkEffects(done: readonly Done[], orders: number): void {
  const effects = Map.groupBy(done, ({ order }) => order);
  for (let order = 0; order < orders; order++) {
    const expected = isRefused(order) ? ["charge", "refund"] : ["charge", "ship"];
    assertEquals((effects.get(order) ?? []).map(({ what }) => what), expected, `order ${order}`);
  }
  assertEquals(done.length, 2 * orders);
}

/** The external service, in a separate process. */
class Service implements AsyncDisposable {
  readonly address: string;
  readonly #child: Deno.ChildProcess;
  readonly #lines: AsyncIterator<string>;

  private constructor(address: string, child: Deno.ChildProcess, lines: AsyncIterator<string>) {
    this.address = address;
    this.#child = child;
    this.#lines = lines;
  }

  static async start(seed: number): Promise<Service> {
    const program = new URL("orders_service.ts", import.meta.url).href;
    const args = ["run", "--quiet", "--no-check", "--allow-net=127.0.0.1", program, `${seed}`];
    const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" }).spawn();
    const lines = toLines(child.stdout)[Symbol.asyncIterator]();
    const { value } = await lines.next();
    assert(value !== undefined, "the service has not started");
    return new Service(value, child, lines);
  }

  async ledger(): Promise<Ledger> {
    return await (await fetch(`${this.address}/ledger`)).json();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.close();
    await this.#lines.next();
    await this.#child.status;
  }
}
