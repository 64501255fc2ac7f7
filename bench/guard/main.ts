/**
 * Runs the benchmarks of this checkout and of a commit in turns, and prints those that differ beyond the noise. It
 * fails if one has become slower, or cannot be run here.
 *
 *     deno task bench guard main                      # every comparison of `deno task bench`, and the Savina programs
 *     deno task bench guard main ask sieve            # those whose file has one of these words in its path
 *     deno task bench guard main package --cpu        # the built package on Deno, Node.js and Bun, on both databases
 *     deno task bench guard main tell --rounds=30     # at most 30 rounds instead of 12, to see smaller differences
 *     deno task bench guard main --cpu                # CPU time, for a busy machine; it does not see waiting
 *     deno task bench guard main --all                # also prints those that do not differ
 *
 * Each side runs its own `*_bench.ts`, since these import internal modules; they are matched by name. The Savina
 * programs, `cost_bench.ts` and `package_side.ts` of this checkout run on both sides.
 *
 * @module
 */

import { checkOut } from "../../tests/support/check_out.ts";
import { table } from "../peers/table.ts";
import { benchFilesIn, filesIn, forwardToSupport } from "./layout.ts";
import { PACKAGE_FILES, Packages, runtimesTable } from "./packages.ts";
import { SideProcess } from "./side_process.ts";
import { isSuspect, judge, ROUNDS_MIN, type Verdict } from "./verdict.ts";

/** In each round both sides repeat a benchmark until they have taken this long together. */
const REPEAT_MS = 250;
/** After a first run of this length, of both sides together, compiling is a small part and no other run follows. */
const LONG_MS = 800;
/** Unless `--rounds` is given, only the benchmarks that seem to differ get extra rounds after this time. */
const BUDGET_MS = 240_000;

interface Benchmark {
  readonly file: string;
  readonly name: string;
  /** Today's time divided by the commit's, for each round. */
  readonly ratios: number[];
}

const [commit, ...words] = Deno.args.filter((arg) => !arg.startsWith("--"));
const flags = Deno.args.filter((arg) => arg.startsWith("--") && !["--all", "--cpu"].includes(arg));
const roundsMax = Number(flags[0]?.replace("--rounds=", "") ?? 12);
if (commit === undefined || flags.length > 1 || !Number.isInteger(roundsMax) || roundsMax < ROUNDS_MIN) {
  console.error(
    `Usage: deno task bench guard COMMIT [WORD...] [--rounds=N] [--cpu] [--all], with N at least ${ROUNDS_MIN}`,
  );
  Deno.exit(2);
}

const clock = Deno.args.includes("--cpu") ? "cpuNs" : "ns";
const today = Deno.cwd();
const earlier = await Deno.makeTempDir({ prefix: "cinema-guard-" });
globalThis.addEventListener("unload", () => Deno.removeSync(earlier, { recursive: true }));
Deno.addSignalListener("SIGINT", () => Deno.exit(130));
let benchmarks: Benchmark[] = [];
/** Why something is not compared. */
const notes: string[] = [];
/** The least CPU time of an operation of each benchmark in this checkout. */
const cpuNs = new Map<string, number>();
await using packages = new Packages();

const programs = filesIn(today, "savina/cinema/", ".ts");
const shared = [
  ...filesIn(today, "support/", ".ts"),
  "durable/cost_bench.ts",
  "start/program.ts",
  "../tests/support/permissions.ts",
  "guard/side.ts",
  "peers/lines.ts",
  "savina/kernels.ts",
  "savina/suite.ts",
  ...programs,
];
await checkOut(commit, earlier, shared.map((file) => `bench/${file}`)).catch(({ message }) => refuse(message));
await forwardToSupport(earlier);

const todaysPaths = benchFilesIn(today);
/** The path of each of the commit's files, by the path that the file has today. */
const earlierPaths = new Map(
  benchFilesIn(earlier).entries().map(([name, path]) => [todaysPaths.get(name) ?? path, path]),
);
const own = chosen([...todaysPaths.values(), ...programs, ...PACKAGE_FILES]);
if (own.length === 0) refuse(`Cannot find a file of benchmarks with ${words.join(" or ")} in its path`);
let files = inBoth(own, chosen([...earlierPaths.keys(), ...programs, ...PACKAGE_FILES]));
for (let round = 1; round <= roundsMax && files.length > 0; round++) {
  console.error(`${seconds().padStart(4)} s  round ${round}, files: ${files.length}`);
  for (const file of files) await runRound(file, round);
  files = [...new Set(benchmarks.filter(isOpen).map(({ file }) => file))];
}
report();

/** Starts a process on each side, and adds a ratio to each benchmark of the file that is still open. */
async function runRound(file: string, round: number): Promise<void> {
  const start = (checkout: string, path: string) =>
    PACKAGE_FILES.includes(path) ? packages.start(checkout, path) : SideProcess.ofSources(checkout, path);
  await using here = await start(today, file);
  await using there = await start(earlier, earlierPaths.get(file) ?? file);
  try {
    const [own, theirs] = await Promise.all([here.names, there.names]);
    if (round === 1) { for (const name of inBoth(own, theirs)) benchmarks.push({ file, name, ratios: [] }); }
    for (const { name, ratios } of benchmarks.filter((each) => each.file === file && isOpen(each))) {
      // Who goes first changes with the round.
      ratios.push(round % 2 === 0 ? await ratioOf(name, here, there) : 1 / await ratioOf(name, there, here));
    }
    for (const [name, ns] of here.leastCpuNs) cpuNs.set(name, Math.min(ns, cpuNs.get(name) ?? Infinity));
  } catch (error) {
    if (!here.hasFailed && !there.hasFailed) throw error;
    notes.push(`Fails ${here.hasFailed ? "here" : `at ${commit}`}: ${file}`);
    if (here.hasFailed) Deno.exitCode = 1;
    benchmarks = benchmarks.filter((each) => each.file !== file || !isOpen(each));
  }
}

/** Lets two sides run in turns, and divides their best times: other work on the machine only ever adds time. */
async function ratioOf(name: string, first: SideProcess, second: SideProcess): Promise<number> {
  const start = performance.now();
  let [bestOfFirst, bestOfSecond] = [Infinity, Infinity];
  for (let runs = 0; performance.now() - start < (runs < 2 ? LONG_MS : REPEAT_MS); runs++) {
    bestOfFirst = Math.min(bestOfFirst, (await first.run(name))[clock]);
    bestOfSecond = Math.min(bestOfSecond, (await second.run(name))[clock]);
  }
  return bestOfFirst / bestOfSecond;
}

/** Whether it needs another round. A difference must last for twice the least number, to rule out a lucky streak. */
function isOpen({ ratios }: Benchmark): boolean {
  if (ratios.length < ROUNDS_MIN) return true;
  const verdict = judge(ratios);
  if (flags.length === 0 && performance.now() > BUDGET_MS && !isSuspect(verdict)) return false;
  const { outcome } = verdict;
  return outcome === "unclear" || (outcome !== "same" && ratios.length < 2 * ROUNDS_MIN);
}

function report(): void {
  const rows = benchmarks.map(({ name, ratios }) => ({ name, rounds: ratios.length, ...judge(ratios) }));
  const count = (outcome: Verdict["outcome"]) => rows.filter((row) => row.outcome === outcome).length;
  const shown = rows.filter(({ outcome }) => Deno.args.includes("--all") || ["slower", "faster"].includes(outcome));
  const lines = shown.sort((a, b) => b.ratio - a.ratio).map(({ name, ratio, error, rounds, outcome }) => ({
    name,
    cells: [ratio.toFixed(2), `${(error * 100).toFixed(1)} %`, `${rounds}`, outcome],
  }));
  if (lines.length > 0) console.log(`${table([`times ${commit}`, "standard error", "rounds", ""], lines)}\n`);
  const runtimes = runtimesTable(cpuNs);
  if (runtimes !== undefined) console.log(`The CPU time of this checkout's package:\n\n${runtimes}\n`);
  for (const note of notes) console.log(note);
  console.log(
    `${count("slower")} slower, ${count("faster")} faster, ${count("same")} the same, ` +
      `${count("unclear")} unclear; ${seconds()} s`,
  );
  if (count("slower") > 0) Deno.exitCode = 1;
}

/** The names that both sides have. The others are noted. */
function inBoth(own: readonly string[], theirs: readonly string[]): string[] {
  for (const name of own) if (!theirs.includes(name)) notes.push(`Only here: ${name}`);
  for (const name of theirs) if (!own.includes(name)) notes.push(`Only at ${commit}: ${name}`);
  return own.filter((name) => theirs.includes(name));
}

function chosen(files: readonly string[]): string[] {
  return files.filter((file) => words.length === 0 || words.some((word) => file.includes(word)));
}

function refuse(message: string): never {
  console.error(message);
  Deno.exit(2);
}

function seconds(): string {
  return (performance.now() / 1_000).toFixed(0);
}
