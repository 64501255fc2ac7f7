// Plays the rows of the matrix. As a program it prints their tables, to replace those in `outcomes.ts`:
//   deno run --allow-net tests/restarts/table.ts

import { FAKE_TIMERS } from "./fake_timers.ts";
import { FEEDS } from "./feeds.ts";
import { SERVERS } from "./servers.ts";
import type { Row } from "./stage.ts";
import { STORMS } from "./storms.ts";

/** Plays each row, and returns one line for it. */
export async function tableOf(rows: ReadonlyMap<string, Row>): Promise<string[]> {
  const lines: string[] = [];
  for (const [name, play] of rows) {
    const cells = (await play()).map((cell) => `| ${cell}`.padEnd(17));
    lines.push(`${name.padEnd(50)}${cells.join("")}`.trimEnd());
  }
  return lines;
}

if (import.meta.main) {
  for (const [name, rows] of Object.entries({ FEEDS, STORMS, SERVERS, FAKE_TIMERS })) {
    console.log(`  ${name}: \`\n${(await tableOf(rows)).join("\n")}\`,`);
  }
}
