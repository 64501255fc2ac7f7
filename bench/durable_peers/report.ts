/**
 * The figures as tables in Markdown, one for each kind of storage, for distance and for jobs, and a summary.
 *
 * @module
 */

import { table } from "../peers/table.ts";
import { median } from "../support/median.ts";
import type { System } from "./systems.ts";

const ROWS = {
  "change": "a change of one key: ms",
  "change in process": "the same in process",
  "changes": "changes of 1,000 keys: per s",
  "changes in process": "the same in process",
  "warm room": "a change at 100,000 rows: ms",
  "cold room": "the same with a cold load",
  "workflow": "a workflow of three steps: ms",
  "workflow in process": "the same in process",
  "workflows": "such workflows: per s",
  "workflows in process": "the same in process",
  "distant change": "a change of one key: ms",
  "distant workflow": "a workflow of three steps: ms",
  "distant workflows": "such workflows: per s",
  "50 jobs": "jobs, 50 at a time: per s",
  "tenant jobs": "the same for 1,000 tenants",
  "5 jobs": "jobs, 5 at a time: per s",
  "slow jobs": "jobs of 20 ms, 5 at a time, distant: per s",
  "idle job": "from a start to its step, idle: ms",
  "backlog added": "a backlog of jobs: added per s",
  "backlog drained": "the same: drained per s",
  "backlog cpu": "CPU time for both, with the server's: µs",
  "backlog bytes": "a waiting job in PostgreSQL: bytes",
  "mixed jobs": "short and long jobs on four workers: median wait, ms",
  "longest wait": "the longest such wait",
  "mean wait": "the mean of those waits",
  "uneven jobs": "66 jobs on workers of two sizes: s",
  "busy request": "a request beside jobs that compute: ms",
  "longest request": "the longest such request",
  "restart": "restart to first answer: ms",
  "rest": "memory at rest: MB",
  "peak": "peak memory under load: MB",
} as const;

/** What is measured. */
export type Figure = keyof typeof ROWS;

/** The columns of the summary, which the manual shows. */
const SUMMARY: readonly (readonly [Figure, string])[] = [
  ["change", "a change, ms"],
  ["changes", "changes a second"],
  ["workflow", "a workflow, ms"],
  ["workflows", "workflows a second"],
  ["restart", "restart, ms"],
];

/** The samples of one system. A system that has given a wrong answer, or none, keeps no figure. */
export type Samples = Map<Figure, number[]> | "failed";

/** Each cell has the median. In brackets is the median of the first column of Cinema, divided by it. */
export function report(samples: ReadonlyMap<System, Samples>): string {
  const figureOf = (system: System | undefined, figure: Figure): number | "failed" | undefined => {
    const own = system && samples.get(system);
    return own === "failed" ? own : own?.has(figure) ? median(own.get(figure)!) : undefined;
  };
  const groups = Map.groupBy(samples.keys(), ({ only, isOnPostgres }) => only ?? isOnPostgres);
  const tables = [...groups.values()].map((systems) => {
    const cinema = systems.find(({ id }) => id.startsWith("cinema"));
    const rows = (Object.keys(ROWS) as Figure[]).map((figure) => ({
      name: ROWS[figure],
      cells: systems.map((system) => {
        const [value, base] = [figureOf(system, figure), figureOf(cinema, figure)];
        if (typeof value !== "number") return value ?? "";
        if (system === cinema || typeof base !== "number") return digits(value, 3);
        return `${digits(value, 3)} (${digits(base / value, 2)})`;
      }),
    }));
    return table(systems.map(({ title }) => title), rows.filter(({ cells }) => cells.some((cell) => cell !== "")));
  });
  const summary = [...samples.keys()].filter(({ only }) => only === undefined).map((system) => ({
    name: system.title,
    cells: SUMMARY.map(([figure]) => {
      const value = figureOf(system, figure);
      return typeof value === "number" ? digits(value, 2) : value ?? "";
    }),
  }));
  const legend = "In brackets: the first figure of Cinema in the row, divided by this one.";
  const summaries = summary.length === 0 ? [] : [table(SUMMARY.map(([, title]) => title), summary)];
  return [...tables, legend, ...summaries].join("\n\n");
}

function digits(value: number, count: number): string {
  return value.toLocaleString("en-US", { minimumSignificantDigits: count, maximumSignificantDigits: count });
}
