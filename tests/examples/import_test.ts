import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore } from "@cinema/cinema/durable";
import { Categories } from "../../examples/import/products.ts";
import { hostImports } from "../../examples/import/products.ts";
import { needs } from "../support/permissions.ts";
import { Program } from "../support/program.ts";

needs("read", "write");

Deno.test("import/: it goes on where it was killed, and every product is there once", async () => {
  const folder = await Deno.makeTempDir({ prefix: "cinema-" });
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
    await program.until("Going on");
    await program.until("19999 products were imported, and 1 lines are none");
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
