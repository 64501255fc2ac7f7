// Repeatedly kills a process that makes payments on one store, and checks that every acknowledged payment is stored,
// and that none is applied twice.

import { assertEquals } from "@std/assert";
import type { Random } from "../../mod.ts";
import { runKillable } from "./killable.ts";
import { AT_A_TIME, booksAfter, type Shift } from "./payments.ts";

/** The statistics of a kill test. */
export interface KillReport {
  readonly kills: number;
  /** Payments that were answered before their process was killed. */
  readonly answered: number;
  /** Payments whose outcome was unknown after a kill, and that were retried. */
  readonly again: number;
}

export interface KillOptions {
  readonly folder: string;
  readonly random: Random;
  readonly durability: Shift["durability"];
  /** How long a process lives at most after its first answer. */
  readonly livesMs: number;
  /** Whether to stop killing and verify the accounts. Called before each round. */
  readonly isOver: (kills: number) => boolean;
}

/** Runs one payment process, and calls `heard` with each output line and a function that kills the process. */
async function run(folder: string, shift: Shift, heard: (line: string, kill: () => void) => void): Promise<void> {
  const program = new URL("payments_process.ts", import.meta.url);
  const rights = [`--allow-read=${folder}`, `--allow-write=${folder}`];
  await runKillable({ program, rights, argument: shift, isLast: shift.next === undefined }, heard);
}

/** Kills processes until `isOver`, and then compares all accounts with their expected totals. */
export async function payUnderKills(options: KillOptions): Promise<KillReport> {
  const { folder, random, durability, livesMs, isOver } = options;
  const path = `${folder}/store.db`;
  let again: number[] = [];
  let next = 0;
  let kills = 0;
  let answered = 0;
  let repeated = 0;
  for (; !isOver(kills); kills++) {
    const open = new Set(again);
    let last = next - 1;
    let isTimed = false;
    const wasAnswered = new Set<number>();
    await run(folder, { path, durability, again, next }, (line, kill) => {
      const id = Number(line);
      if (!Number.isSafeInteger(id)) throw new Error(line);
      if (wasAnswered.has(id) || (id < next && !open.has(id))) throw new Error(`Payment ${id} was answered twice`);
      wasAnswered.add(id);
      last = Math.max(last, id);
      if (isTimed) return;
      isTimed = true;
      setTimeout(kill, random.next() * livesMs);
    });
    // The payments in flight may have been stored too.
    last += AT_A_TIME;
    for (let id = next; id <= last; id++) open.add(id);
    again = [...open].filter((id) => !wasAnswered.has(id));
    next = last + 1;
    answered += wasAnswered.size;
    repeated += again.length;
  }
  let books: unknown;
  await run(folder, { path, durability, again, next: undefined }, (line) => {
    if (line.startsWith("{")) books = JSON.parse(line);
  });
  assertEquals(books, booksAfter(next));
  return { kills, answered, again: repeated };
}
