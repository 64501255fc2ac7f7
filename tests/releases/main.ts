/**
 * Asks whether a user is worse off than before. It runs the same simulated fleets of workers on this checkout and on
 * earlier releases, prints the outcomes side by side, and fails where this checkout is clearly worse than any of them.
 *
 * ```sh
 * deno task test:slow releases                       # all scenarios
 * deno task test:slow releases failing/ /kill        # those whose names match one of these regular expressions
 * deno task test:slow releases --against=<commit>    # only one of the releases
 * deno task test:slow releases --seed=2 --cache=DIR  # DIR keeps the outcomes of the earlier releases for the next run
 * ```
 *
 * @module
 */

import { checkOut } from "../support/check_out.ts";
import { toLines } from "../support/to_lines.ts";
import { CRASH_LOOPS } from "./crash_loops.ts";
import type { Outcome } from "./outcome.ts";
import { SCENARIOS } from "./scenarios.ts";
import { combineSeeds, COMPARED_RELEASES, FIGURES, lossesOf, type Row, type TradeOff } from "./verdict.ts";

const PROGRAM = "tests/releases/simulate.ts";
const FILES = [PROGRAM, "tests/releases/scenarios.ts", "tests/releases/crash_loops.ts", "tests/releases/outcome.ts"];
const NAMES = [...SCENARIOS, ...Object.keys(CRASH_LOOPS)];

/** One run can exceed a tolerance by chance, so such a scenario is judged by this many seeds. */
const SEEDS_IF_WORSE = 8;

const option = (name: string) => Deno.args.find((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3);
const firstSeed = Number(option("seed") ?? 1);
const cache = option("cache");
const patterns = Deno.args.filter((arg) => !/^--(seed|cache|against)=/.test(arg));
const chosen = NAMES.filter((name) => new RegExp(patterns.join("|")).test(name));
const releases = COMPARED_RELEASES.filter((commit) => commit === (option("against") ?? commit));
const columnWidth = Math.max(15, 5 * (releases.length + 1) + 1);

/** The outcomes of scenarios in a checkout, in their order. */
async function simulate(cwd: string, scenarios: readonly string[], seed: number): Promise<Outcome[]> {
  const args = ["run", "--quiet", "--no-check", PROGRAM, `${seed}`, ...scenarios];
  const child = new Deno.Command(Deno.execPath(), { cwd, args, stdout: "piped" }).spawn();
  const lines = await Array.fromAsync(toLines(child.stdout));
  if (!(await child.status).success) throw new Error(`The scenario ${scenarios[lines.length]} has failed in ${cwd}`);
  return lines.map((line) => JSON.parse(line));
}

/** The file for the outcomes of a release. Its name changes with the seed and with the code of the scenarios. */
async function cacheFileOf(commit: string, folder: string, seed: number): Promise<string> {
  const texts = await Promise.all(FILES.map((file) => Deno.readTextFile(file)));
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(texts.join())));
  await Deno.mkdir(folder, { recursive: true });
  return `${folder}/${commit}-${seed}-${digest.toHex().slice(0, 16)}.json`;
}

/** The outcomes of scenarios on a release. */
async function outcomesOn(commit: string, scenarios: readonly string[], seed: number): Promise<Outcome[]> {
  const file = cache && await cacheFileOf(commit, cache, seed);
  const known: Record<string, Outcome> = file ? await Deno.readTextFile(file).then(JSON.parse, () => ({})) : {};
  const missing = scenarios.filter((name) => known[name] === undefined);
  if (missing.length > 0) {
    const folder = await Deno.makeTempDir({ prefix: "cinema-release-" });
    try {
      await checkOut(commit, folder, FILES);
      for (const [at, outcome] of (await simulate(folder, missing, seed)).entries()) known[missing[at]!] = outcome;
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
    if (file) await Deno.writeTextFile(file, JSON.stringify(known));
  }
  return scenarios.map((name) => known[name]!);
}

async function compare(scenarios: readonly string[], seed: number): Promise<Map<string, Row>> {
  const columns = await Promise.all([
    simulate(Deno.cwd(), scenarios, seed),
    ...releases.map((commit) => outcomesOn(commit, scenarios, seed)),
  ]);
  return new Map(scenarios.map((name, at) => [name, columns.map((outcomes) => outcomes[at]) as Row]));
}

function isWorse(name: string, [own, ...others]: Row): boolean {
  return lossesOf(name, own, others, releases).some(({ accepted }) => accepted === undefined);
}

function printRow(name: string, cells: readonly string[]): void {
  const width = Math.max(...chosen.map(({ length }) => length));
  console.log([name.padEnd(width), ...cells.map((cell) => cell.padEnd(columnWidth))].join(" ").trimEnd());
}

if (releases.length === 0) {
  console.error(`No such release. These exist: ${COMPARED_RELEASES.join(", ")}`);
  Deno.exit(2);
}
if (chosen.length === 0) {
  console.error(`No scenario matches. These exist:\n${NAMES.join("\n")}`);
  Deno.exit(2);
}
console.log(`${chosen.length} scenarios with seed ${firstSeed}. A cell has: this checkout / ${releases.join(" / ")}.`);
console.log("Times are in seconds. ! is clearly worse than on a release, and ~ is an accepted trade-off.\n");
const rows = await compare(chosen, firstSeed);
const doubtful = chosen.filter((name) => isWorse(name, rows.get(name)!));
if (doubtful.length > 0) {
  console.log(`These are worse with that seed, and are judged by ${SEEDS_IF_WORSE} seeds: ${doubtful.join(", ")}\n`);
  const runs = [rows];
  while (runs.length < SEEDS_IF_WORSE) runs.push(await compare(doubtful, firstSeed + runs.length));
  for (const name of doubtful) rows.set(name, combineSeeds(name, runs.map((run) => run.get(name)!), releases));
}

const tradeOffs = new Set<TradeOff>();
const failures: string[] = [];
printRow("", FIGURES);
for (const [name, [own, ...others]] of rows) {
  const marks: Partial<Record<keyof Outcome, string>> = {};
  for (const { figure, against, before, accepted } of lossesOf(name, own, others, releases)) {
    marks[figure] = accepted === undefined ? "!" : marks[figure] ?? "~";
    if (accepted !== undefined) tradeOffs.add(accepted);
    else failures.push(`${name}: ${figure} is ${own[figure]}, and ${before} on ${against}`);
  }
  const cellOf = (figure: keyof Outcome) => [own, ...others].map((one) => one[figure]).join("/");
  printRow(name, FIGURES.map((figure) => cellOf(figure) + (marks[figure] ?? "")));
}
for (const { limits, against, reason } of tradeOffs) {
  console.log(`\n~ ${Object.keys(limits).join(", ")} against ${against}: ${reason}`);
}
console.log(`\n${failures.length} figures are clearly worse than before.`);
for (const failure of failures) console.log(`! ${failure}`);
Deno.exit(failures.length === 0 ? 0 : 1);
