/**
 * What each thread hosts: an actor that counts the ways to place queens so that none attacks another.
 * @module
 */

import { ask, MethodActor } from "@cinema/cinema";
import { protocol } from "@cinema/cinema/remote";
import { type ThreadModule, threadModule, type Threads } from "@cinema/cinema/threads";

class Solver extends MethodActor {
  /** Counts the solutions of some jobs. A job is the columns of the queens in the first rows. */
  solve({ size, jobs }: { size: number; jobs: number[][] }): number {
    return jobs.reduce((total, columns) => total + solutions(size, columns), 0);
  }
}

const SolveProtocol = protocol(Solver, ["solve"]);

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
  const left = jobsOf(size);
  let total = 0;
  await Promise.all(Array.from({ length: threads.count }, async () => {
    while (left.length > 0) {
      // Large batches first need few messages. Small ones at the end let all threads finish together.
      const jobs = left.splice(0, Math.ceil(left.length / (2 * threads.count)));
      const found = await ask(solvers).solve({ size, jobs }, { timeout: 120_000 });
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
