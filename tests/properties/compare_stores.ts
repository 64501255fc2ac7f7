/**
 * Plays the same random scenes with the library of an earlier commit and with that of the working tree, and compares
 * all rows of their SQLite stores after each request. Random ids and stacks may differ. Ends with 1 if anything else
 * does. Run it after a change that must not alter what is stored.
 *
 * ```sh
 * deno task test:slow stores [commit = HEAD] [scenes = 100] [seed = 1] [the only scene to play]
 * ```
 *
 * @module
 */

import { cp } from "node:fs/promises";
import { checkOut } from "../support/check_out.ts";
import type { Written } from "./workflows/scenes/write_stores.ts";

const HERE = "tests/properties";

/** How many of the rows that differ are shown for each side of a scene. */
const SHOWN_MAX = 6;

async function writtenIn(root: string, args: readonly string[], ...flags: string[]): Promise<Written[]> {
  const program = ["--config", `${HERE}/deno.json`, `${HERE}/workflows/scenes/write_stores.ts`];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--no-check", "--allow-read", "--allow-write", ...flags, ...program, ...args],
    cwd: root,
    stderr: "inherit",
  }).output();
  if (!success) throw new Error(`Cannot play the scenes in ${root}`);
  return new TextDecoder().decode(stdout).trim().split("\n").map((line) => JSON.parse(line));
}

async function writtenAt(commit: string, args: readonly string[]): Promise<Written[]> {
  const folder = await Deno.makeTempDir();
  try {
    await checkOut(commit, folder, []);
    await cp(HERE, `${folder}/${HERE}`, { recursive: true });
    // The lock file is today's, and lists dependencies that the earlier library may not have.
    return await writtenIn(folder, args, "--frozen=false");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** The lines that only `lines` has, counting repetitions. */
function without(lines: readonly string[], others: readonly string[]): string[] {
  const left = Map.groupBy(others, (line) => line);
  return lines.filter((line) => left.get(line)?.pop() === undefined);
}

/** The rows that differ at the first stage at which any do. A scene that has failed counts too. */
function differenceOf(earlier: Written, today: Written): string[] {
  for (let stage = 0; stage < Math.max(earlier.stages.length, today.stages.length); stage++) {
    const [before = [], after = []] = [earlier.stages[stage], today.stages[stage]];
    const gone = without(before, after).slice(0, SHOWN_MAX).map((line) => `- ${line}`);
    const added = without(after, before).slice(0, SHOWN_MAX).map((line) => `+ ${line}`);
    if (gone.length + added.length > 0) return [`differs at stage ${stage}:`, ...gone, ...added];
  }
  const failure = today.failure ?? earlier.failure;
  return failure === undefined ? [] : [`has failed: ${failure}`];
}

const [commit = "HEAD", count = "100", seed = "1", ...only] = Deno.args;
if (![count, seed, ...only].every((text) => /^\d+$/.test(text))) {
  console.error("Usage: deno task test:slow stores [commit] [scenes] [seed] [the only scene to play]");
  Deno.exit(2);
}
const args = [seed, count, ...only];
const [earlier, today] = await Promise.all([writtenAt(commit, args), writtenIn(Deno.cwd(), args)]);
let differing = 0;
for (const [n, written] of today.entries()) {
  const lines = differenceOf(earlier[n]!, written);
  if (lines.length === 0) continue;
  differing++;
  console.log(`Scene ${written.number} ${lines.join("\n  ")}`);
  if (only.length > 0) console.log(JSON.stringify(written.scene));
}
const stages = today.flatMap(({ stages }) => stages);
const crashed = today.filter(({ scene }) => scene.incidents.some(({ request }) => request.is === "downtime"));
const compared =
  `${today.length} scenes, ${crashed.length} with a crash, ${stages.length} stages, ${stages.flat().length} rows`;
console.log(`${compared}: ${differing} scenes differ from ${commit}`);
if (differing > 0) Deno.exit(1);
