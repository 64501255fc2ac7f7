/**
 * What each thread hosts: an actor that counts the ways to place queens so that none attacks another.
 * @module
 */

import { Actor, type Message } from "@cinema/cinema";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import { type ThreadModule, threadModule, type Threads } from "@cinema/cinema/threads";

/** Counts the solutions in which the queens of the first rows stand in these columns. */
interface Solve extends Message<number> {
  readonly type: "solve";
  readonly size: number;
  readonly columns: number[];
}

const SolveProtocol: Protocol<Solve> = protocol({ solve: { name: "queens.Solve", request: json(), reply: json() } });

class Solver extends Actor<Solve> {
  solve({ size, columns }: Solve): number {
    return solutions(size, columns);
  }
}

/** One solver in each thread. */
export const Solvers: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  node.register("solvers", system.spawn(() => new Solver()), SolveProtocol, { group: true });
});

/** One job for each way to fill the first two rows. */
export function jobsOf(size: number): number[][] {
  const all = Array.from({ length: size }, (_, column) => column);
  return all.flatMap((first) => all.filter((next) => isSafe([first], next)).map((next) => [first, next]));
}

/** Counts in the threads. */
export async function solutionsIn(threads: Threads, size: number): Promise<number> {
  const solvers = threads.client.pool("solvers", SolveProtocol, { routing: "least-busy" });
  const jobs = jobsOf(size);
  let total = 0;
  // Two jobs at a time for each thread: none runs out of work, and one that is quick gets more.
  await Promise.all(Array.from({ length: 2 * threads.count }, async () => {
    for (let columns = jobs.pop(); columns !== undefined; columns = jobs.pop()) {
      const found = await solvers.send({ type: "solve", size, columns }, { timeout: 60_000 });
      total += found;
    }
  }));
  return total;
}

/** Counts in this thread. */
export function solutions(size: number, columns: number[] = []): number {
  if (columns.length === size) return 1;
  let total = 0;
  for (let column = 0; column < size; column++) {
    if (!isSafe(columns, column)) continue;
    columns.push(column);
    total += solutions(size, columns);
    columns.pop();
  }
  return total;
}

function isSafe(columns: readonly number[], next: number): boolean {
  for (let row = 0; row < columns.length; row++) {
    const distance = Math.abs(columns[row]! - next);
    if (distance === 0 || distance === columns.length - row) return false;
  }
  return true;
}
