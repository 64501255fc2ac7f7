import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, SqliteStore } from "@cinema/cinema/durable";
import { readPage } from "../../examples/import/price_list.ts";
import { Categories, hostImports, Imports } from "../../examples/import/products.ts";
import { longTest } from "../support/long.ts";
import { until } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { Program, runProgram } from "../support/program.ts";

needs("read", "run", "write");

Deno.test("import/: a killed import resumes and stores every product once", async () => {
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
  try {
    const [file, path] = [`${folder}/products.csv`, `${folder}/import.db`];
    const lines = Array.from({ length: 20_000 }, (_, n) => `category ${n % 7},product ${n},${n}`);
    lines[12_345] = "no product";
    await Deno.writeTextFile(file, lines.join("\r\n"));
    const args = [`--allow-read=${folder}`, `--allow-write=${folder}`, "examples/import/main.ts", file, path];
    {
      await using killed = new Program(...args);
      assertMatch(await killed.until("%"), /^\d+ %$/);
    }
    await using program = new Program(...args);
    assertMatch(await program.until(""), /^Going on$|imported before$/); // The kill may have come late.
    await program.until("Line 12346: expected category, product and cents");
    await program.until("19999 products were imported, and 1 lines were skipped");
    assertEquals(await program.ended().then(({ code, stderr }) => [code, stderr]), [0, ""]);

    await using system = new ActorSystem();
    await using store = await SqliteStore.open(path);
    await using entities = await Entities.open(system, { store });
    hostImports(entities);
    const prices = await Promise.all(
      Array.from({ length: 7 }, (_, n) => entities.at(Categories, `category ${n}`).send({ type: "list" })),
    );
    assertEquals(prices.map((some) => Object.keys(some).length).reduce((sum, count) => sum + count), 19_999);
    assertEquals(prices[3]!["product 10"], 10);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

/** A file in a folder of its own. */
async function listWith(content: string | Uint8Array) {
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
  const path = `${folder}/products.csv`;
  await Deno.writeFile(path, typeof content === "string" ? new TextEncoder().encode(content) : content);
  return { folder, path, [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }) };
}

longTest("import/: a changed file under the same path is imported, and an unchanged one is not", async () => {
  await using list = await listWith("tea,green,450\n");
  const { folder, path } = list;
  const args = [`--allow-read=${folder}`, `--allow-write=${folder}`, "examples/import/main.ts", path, `${folder}/a.db`];
  assertMatch((await runProgram(...args)).stdout, /^1 products were imported/m);
  assertMatch((await runProgram(...args)).stdout, /^This file was imported before/);
  await Deno.writeTextFile(path, "tea,green,500\ntea,black,300\n");
  assertMatch((await runProgram(...args)).stdout, /^2 products were imported/m);
});

Deno.test("import/: a spreadsheet's CSV line is parsed correctly or skipped with the reason", async () => {
  const tea = (name: string) => ({ category: "tea", name, cents: 450 });
  for (
    const [content, lines] of [
      ['\ufeff"tea","Green, ""large""",450\r\n,,\r\n', [tea('Green, "large"'), undefined]],
      ["tea;Green, large;450\rtea ; Rose\u0301 ; 450;", [tea("Green, large"), tea("Rosé")]],
      ["tea\tGreen\t450\n", [tea("Green")]],
      ["tea;a,b;4,50", ['the price must be a whole number of cents, but is "4,50"']],
      ['tea,"Green\ntea",450', Array(2).fill("a quote is misplaced, or not closed on this line")],
      [
        Uint8Array.from("tea,Rosé,450\ntea,Green,450", (char) => char.charCodeAt(0)),
        ['it is not UTF-8: save the file as "CSV UTF-8"', tea("Green")],
      ],
    ] as const
  ) {
    await using list = await listWith(content);
    assertEquals((await readPage(list.path, 0)).lines, lines);
  }
});

Deno.test("import/: a file that changes during the import, is UTF-16 or has an overlong line is refused", async () => {
  await using list = await listWith("tea,green,450\n");
  const { source } = await readPage(list.path, 0);
  for (
    const [content, known, text] of [
      ["cups,large mug,900\n", source, "has changed during the import"],
      ["t\0e\0a\0", undefined, "is not UTF-8 text"],
      [`${"x".repeat(20_000)},tail,1`, undefined, "has a line of over 16384 bytes"],
    ] as const
  ) {
    await Deno.writeTextFile(list.path, content);
    await assertRejects(() => readPage(list.path, 0, known), Rejection, text);
  }
});

const GREEN_TEA = { category: "tea", name: "Green", cents: 450 };

Deno.test("import/: the columns are read in the order of the header above them", async () => {
  for (
    const content of [
      "product,category,cents\nGreen,tea,450",
      '\ufeff"Cents"; Product ;CATEGORY;\n450;Green;tea',
      "category,product,price\ntea,Green,450",
      "category,product,cents,note\ntea,Black,4,50\ntea,Green,450",
      "Prices, Spring, Europe\n\nproduct,category,cents\nGreen,tea,450",
      "tea,Green,450\nproduct,category,cents",
      "Prices\ntea,Black,\ntea,White,4.50 EUR\ntea,Red,unknown\ntea,Green,450",
    ]
  ) {
    await using list = await listWith(content);
    const { lines } = await readPage(list.path, 0);
    assertEquals(lines.filter((line) => typeof line === "object"), [GREEN_TEA], content);
  }
});

Deno.test("import/: a header holds for later pages, and is not counted as a skipped line", async () => {
  await using list = await listWith(`product,category,cents\n${"Green,tea,450\n".repeat(2_000)}`);
  await using entities = await Entities.open();
  hostImports(entities);
  await entities.at(Imports, "list").start(list.path);
  assertEquals(await entities.at(Imports, "list").result(), { products: 2_000, wrong: 0, problems: [] });
  assertEquals(await Array.fromAsync(entities.keys(Categories)), ["tea"]);
});

Deno.test("import/: a header that leaves the order of the columns unclear is refused with the cause", async () => {
  for (
    const [header, cause] of [
      ["product,category,price 2027", '"cents"'],
      ["Preise\nProdukt,Kategorie,Preis", '"category", "product", "cents"'],
      ["product,category,cents,note", "has further columns"],
      ["Price list,,2027-01-03\nProdukt,Kategorie,Preis", '"cents"'],
      ["product,category,2027", '"cents"'],
      ["product,category,cents\ncategory,product,price", '"cents"'],
    ]
  ) {
    await using list = await listWith(`${header}\nGreen,tea,450`);
    await assertRejects(() => readPage(list.path, 0), Rejection, `${cause}:`);
  }
});

for (const queue of [{ limit: 1 }, undefined]) {
  Deno.test(`import/: an interrupted import ${queue ? "ends before a newer one" : "without a queue still ends"}`, async () => {
    await using older = await listWith(`${`cups,${"x".repeat(190)},1\n`.repeat(2_000)}tea,green,100\n`);
    await using newer = await listWith("tea,green,200\n");
    const store = `${older.folder}/import.db`;
    {
      // Without the categories, the import cannot get past its first step.
      await using entities = await Entities.open(store);
      entities.host(Imports, queue ? { queue } : {});
      await entities.at(Imports, "older").start(older.path);
      await until(async () => (await entities.at(Imports, "older").status()).step);
      await entities.close({ timeout: 0 });
    }
    await using entities = await Entities.open(store);
    hostImports(entities);
    await entities.at(Imports, "newer").start(newer.path);
    await entities.at(Imports, "newer").result();
    assertEquals((await entities.at(Imports, "older").result()).products, 2_001);
    if (queue) assertEquals(await entities.at(Categories, "tea").send({ type: "list" }), { green: 200 });
  });
}
