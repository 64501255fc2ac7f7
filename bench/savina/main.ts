/**
 * Twenty programs in which actors wake each other, after the Savina suite (Imam and Sarkar, AGERE 2014), as one table.
 * Each folder here has them for one contender. In each round every contender runs a program in a new process, and its
 * result is checked. `cinema/` awaits every send. There are two floors: `floor/` has unbounded arrays and awaits no
 * send, and `queue.ts` runs the programs of `cinema/` on a bare bounded queue.
 *
 *     deno task bench savina                      # everything; Erlang takes part where it is installed
 *     deno task bench savina --quick              # only Cinema beside the floors, in three rounds instead of five
 *     deno task bench savina --rounds=3           # everything, in three rounds
 *     deno task bench savina sieve big cinema     # two programs, and only Cinema beside the floors
 *     deno task bench savina --smoke              # only shows that all of them work
 *
 * @module
 */

import { table } from "../peers/table.ts";
import { median } from "../support/median.ts";
import { sum } from "./kernels.ts";
import { EXPECTED, type Name, SIZES, SMOKE_SIZES } from "./suite.ts";

const HERE = import.meta.dirname!;
const NAMES = Object.keys(SIZES) as Name[];
const FLOORS = ["floor", "queue"];
const OWN = ["cinema"];
const PEERS = ["nact", "effect", "erlang"];
const TITLES: Record<string, string> = { cinema: "Cinema", effect: "Effect", erlang: "Erlang" };
const isQuick = Deno.args.includes("--quick");
const isSmoke = Deno.args.includes("--smoke");
const roundsFlag = Deno.args.find((arg) => /^--rounds=[1-9]\d*$/.test(arg));
const DEFAULT_ROUNDS = isQuick ? 3 : 5;
const ROUNDS = Number(roundsFlag?.split("=")[1] ?? DEFAULT_ROUNDS);
/** A peer takes part in no further round of a program when its runs add up to this many ms. */
const PEER_MS_MAX = 1_000;
/**
 * How many times a process of nact is tried. nact identifies an open query by 32 random bits, and one of two queries
 * with the same bits times out. With the thousands of queries in `fibonacci`, that ends about one process in four.
 */
const NACT_ATTEMPTS = 6;
const WARMUPS = isSmoke ? 0 : 2;

const known = [...NAMES, ...OWN, ...PEERS, "--quick", "--smoke"];
for (const arg of Deno.args) {
  if (known.includes(arg) || arg === roundsFlag) continue;
  throw new TypeError(`Cannot run "${arg}": it must be one of ${known.join(", ")}, or --rounds=N`);
}

const beams = await Deno.makeTempDir();
try {
  const contenders = [...FLOORS, ...chosen(isQuick ? OWN : [...OWN, ...PEERS])];
  if (contenders.includes("erlang") && !await compileErlang()) {
    console.error("Erlang is left out: erlc is not installed");
    contenders.pop();
  }
  if (!isSmoke) await compare(contenders, chosen(NAMES));
  else for (const each of contenders) await measure(each, chosen(NAMES));
} finally {
  await Deno.remove(beams, { recursive: true });
}

/** Those that the command line names; all where it names none. */
function chosen<T extends string>(all: readonly T[]): readonly T[] {
  const named = all.filter((each) => Deno.args.includes(each));
  return named.length > 0 ? named : all;
}

/**
 * Prints the median time of the first floor, and the median times of the others divided by it. One more column
 * compares Cinema with the second floor.
 */
async function compare(contenders: readonly string[], names: readonly Name[]): Promise<void> {
  const columns = contenders.slice(1).flatMap((contender) => {
    const column = { title: TITLES[contender] ?? contender, contender, base: "floor" };
    return contender === "cinema" ? [column, { title: "Cinema ÷ queue", contender, base: "queue" }] : [column];
  });
  const rows: { name: Name; floorMs: number; ratios: number[] }[] = [];
  for (const name of names) {
    console.error(`${rows.length + 1} of ${names.length}: ${name}`);
    const times = new Map(contenders.map((contender): [string, number[]] => [contender, []]));
    for (let round = 0; round < ROUNDS; round++) {
      for (const [folder, own] of times) {
        if (!PEERS.includes(folder) || sum(own) < PEER_MS_MAX) own.push(...await measure(folder, [name]));
      }
    }
    const medianMs = (contender: string): number => median(times.get(contender)!);
    const ratios = columns.map(({ contender, base }) => medianMs(contender) / medianMs(base));
    rows.push({ name, floorMs: medianMs("floor"), ratios });
  }
  const means = columns.map((_, n) => Math.exp(sum(rows.map(({ ratios }) => Math.log(ratios[n]!))) / rows.length));
  const show = (ratio: number) => ratio.toFixed(ratio < 10 ? 2 : 0);
  console.log(table(
    ["floor", ...columns.map(({ title }) => title)],
    [
      ...rows.map(({ name, floorMs, ratios }) => ({
        name: name.replaceAll("_", " "),
        cells: [`${floorMs.toFixed(0)} ms`, ...ratios.map(show)],
      })),
      { name: "geometric mean", cells: ["", ...means.map(show)] },
    ],
  ));
}

/** Runs programs in one process and gives their times in ms. Throws where a result is wrong. */
async function measure(contender: string, names: readonly Name[]): Promise<number[]> {
  const sizesOf = (name: Name) => ({ ...SIZES[name], ...(isSmoke ? SMOKE_SIZES[name] : {}) });
  const jobs = names.map((name) => [name, ...Object.values(sizesOf(name))].join());
  const lines = (await runContender(contender, jobs)).split("\n");
  return names.map((name, n) => {
    const { ms, result }: { ms: number; result: number } = JSON.parse(lines[n]!);
    const expected = EXPECTED[name](sizesOf(name) as never);
    if (Math.abs(result - expected) <= 1e-9 * Math.abs(expected)) return ms;
    throw new Error(`Cannot trust ${name} of ${contender}: it gave ${result} instead of ${expected}`);
  });
}

/** Runs the process of a contender, and returns its output. */
async function runContender(contender: string, jobs: readonly string[]): Promise<string> {
  for (let attempt = 1;; attempt++) {
    try {
      return await outputOf([...commandOf(contender), `${WARMUPS}`, ...jobs]);
    } catch (error) {
      if (contender !== "nact" || attempt === NACT_ATTEMPTS) throw error;
      console.error("The process of nact has failed, perhaps because two of its random ids collided. It runs again.");
    }
  }
}

function commandOf(contender: string): string[] {
  if (contender === "erlang") return ["erl", "+S", "1:1", "-noshell", "-pa", beams, "-run", "contender", "main"];
  const deno = [Deno.execPath(), "run", "--quiet", "--allow-read", "--allow-env"];
  if (contender === "queue") return [...deno, "--no-config", "--import-map=queue.json", "contender.ts", "cinema"];
  return [...deno, "contender.ts", contender];
}

/** False where Erlang is not installed. */
async function compileErlang(): Promise<boolean> {
  const files = [...NAMES, "contender", "savina"].map((name) => `erlang/${name}.erl`);
  try {
    await outputOf(["erlc", "-o", beams, ...files]);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

async function outputOf([command, ...args]: readonly string[]): Promise<string> {
  const { success, stdout } = await new Deno.Command(command!, { args, cwd: HERE, stderr: "inherit" }).output();
  const text = new TextDecoder().decode(stdout);
  if (!success) throw new Error(`Cannot run ${command} ${args.join(" ")}\n${text}`);
  return text;
}
