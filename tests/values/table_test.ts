// Needs its own isolate: it registers classes, and replaces console.warn.

// Every kind of value crosses every boundary. `tests/runtimes/` runs this on Node.js and Bun too.

import { assert } from "@std/assert";
import { SqliteStore } from "../../src/durable/mod.ts";
import { needs } from "../support/permissions.ts";
import { BOUNDARIES, type Boundary, type Crossing, KEPT, REFUSED, RULE } from "./boundaries.ts";
import { boxOf, describe, GROUPS } from "./samples.ts";
import { Life, openOthers, type Others } from "./world.ts";

needs("read", "write");

/** One sample at one boundary. */
class Cell {
  readonly boundary: Boundary;
  readonly #crossing: Pick<Crossing, "name" | "key">;
  readonly #expected: string;
  /** What has become of a sample that could not be written. */
  #refusal: string | undefined;

  constructor(title: string, boundary: Boundary, { group, name }: { group: string; name: string }) {
    const outcomes = { ...RULE, ...boundary.except };
    const outcome = outcomes[name] ?? outcomes[group] ?? KEPT;
    this.boundary = boundary;
    this.#crossing = { name, key: `${title}: ${name}` };
    this.#expected = outcome === KEPT ? describe(boxOf(name)) : outcome;
  }

  async write(life: Life, others: Others): Promise<void> {
    await this.boundary.write?.({ ...this.#crossing, life, others }).catch((error) => this.#refusal = outcomeOf(error));
  }

  /** What is wrong, if anything. */
  async read(life: Life, others: Others): Promise<string[]> {
    const outcome = this.#refusal ?? await this.boundary.read({ ...this.#crossing, life, others }).catch(outcomeOf);
    return outcome === this.#expected ? [] : [`${this.#crossing.key}: expected ${this.#expected}, but got ${outcome}`];
  }
}

function outcomeOf(error: unknown): string {
  const texts = [];
  for (let at = error; at instanceof Error; at = at.cause) texts.push(`${at}`);
  return /\bsample\b/.test(texts.join()) ? REFUSED : `an error without the path: ${texts.join(": ")}`;
}

/** All at once, the last calls of a page could time out on a busy machine. */
async function inBatches<T>(cells: readonly Cell[], run: (cell: Cell) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let at = 0; at < cells.length; at += 200) results.push(...await Promise.all(cells.slice(at, at + 200).map(run)));
  return results;
}

async function faultsOf(cells: readonly Cell[], life: Life, others: Others): Promise<string[]> {
  await life.project();
  return (await inBatches(cells, (cell) => cell.read(life, others))).flat();
}

function assertNone(faults: readonly string[], when = "after a restart"): void {
  assert(faults.length === 0, `${faults.length} faults ${when}:\n${faults.join("\n")}`);
}

Deno.test("every value arrives as it was sent at every boundary, or is refused with its path", async () => {
  const cells = Object.entries(BOUNDARIES).flatMap(([title, boundary]) =>
    Object.entries(GROUPS).flatMap(([group, samples]) =>
      Object.keys(samples).map((name) => new Cell(title, boundary, { group, name }))
    )
  );
  await using stack = new AsyncDisposableStack();
  stack.adopt(console.warn, (warn) => void (console.warn = warn));
  console.warn = () => {};
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const others = stack.use(await openOthers());
  const open = (name = "store") => SqliteStore.open(`${folder}/${name}.db`, { durability: "crash" });
  const imported = stack.use(await open("imported"));
  {
    await using store = await open();
    await using life = await Life.open(store);
    await inBatches(cells, (cell) => cell.write(life, others));
  }
  {
    await using store = await open();
    await imported.import(store.export());
    await using life = await Life.open(store);
    assertNone(await faultsOf(cells, life, others));
  }
  await using life = await Life.open(imported);
  assertNone(await faultsOf(cells.filter(({ boundary }) => boundary.write), life, others), "after an import");
});
