/**
 * Imports a price list, and shows its progress. Kill it and run it again: it resumes, and no line is imported twice.
 * The list is a CSV file in UTF-8 with a line `category,product,cents` for each product. A header with those three
 * names may put the columns into another order. Use exactly those names: most other headers are refused, but one with
 * a number in it can pass for a product.
 *
 * Imports run in order, so a new one stays at 0 % until an interrupted one has ended. To abandon that one, move its
 * file away. In both cases, `--allow-read` must still cover that file's path.
 *
 * Run it; a sample is created if the file does not exist:
 *
 *     deno run --allow-read=data --allow-write=data examples/import/main.ts data/products.csv
 *
 * @module
 */

import { delay } from "@std/async/delay";
import { Rejection } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { oneLine } from "../support/one_line.ts";
import { versionOf } from "./price_list.ts";
import { hostImports, Imports } from "./products.ts";

const [path = "data/products.csv", storePath = "data/import.db"] = Deno.args;

/** Creates a sample with 50,000 products, which takes long enough to watch. */
async function makeFile(): Promise<void> {
  const lines = Array.from({ length: 50_000 }, (_, n) => `category ${n % 20},product ${n},${100 + n % 900}\n`);
  try {
    await Deno.writeTextFile(path, lines.join(""), { createNew: true });
    console.log(`${path} did not exist, so it was filled with sample products`);
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
  }
}

await using entities = await Entities.open(storePath);
await makeFile();
const file = await Deno.stat(path);
if (!file.isFile) throw new Error(`Cannot import ${path}: it is not a file`);
hostImports(entities);
// A workflow runs once for each key, so a new list under the same path needs a new key.
const running = entities.at(Imports, `${path} ${versionOf(file)}`);
if (!await running.start(path)) {
  console.log((await running.status()).kind === "done" ? "This file was imported before" : "Going on");
}
let shown = "";
for (;;) {
  const { kind, step, error } = await running.status();
  if (kind === "done" || kind === "undone") break;
  const done = Number(/\d+$/.exec(step ?? "")?.[0] ?? 0);
  const progress = `${10 * Math.floor(10 * done / (file.size || 1))} %${error === undefined ? "" : `: ${error}`}`;
  if (progress !== shown) console.log(progress);
  shown = progress;
  await delay(100);
}
try {
  const { products, wrong, problems } = await running.result();
  for (const problem of problems) console.log(oneLine(problem));
  console.log(`${products} products were imported, and ${wrong} lines were skipped`);
  if (products === 0 && wrong > 0) Deno.exitCode = 1;
} catch (error) {
  if (!(error instanceof Rejection)) throw error;
  console.error(error.message);
  Deno.exitCode = 1;
}
