// What joining the modules into a bundle could break.

import { fileURLToPath } from "node:url";
import { assert, assertEquals, assertLess, assertMatch } from "@std/assert";
import { ROOT } from "../../.tools/lint/source_tree.ts";
import { read } from "./pages.ts";
import { HOME, type Project } from "./project.ts";

const ARCHIVE_BYTES_MAX = 1_470_000;

/** Describes the exports of the modules: the names of their functions, and which exports are one and the same. */
function describe(modules: Record<string, unknown>[]): string[] {
  const values = modules.flatMap(Object.values);
  return modules.flatMap(Object.entries).map(([key, value]) =>
    typeof value === "function" ? `${key}: ${value.name}, first at ${values.indexOf(value)}` : key
  );
}

/** Prints the packages and the files that importing its argument loads. */
const LOADS = `import { registerHooks } from "node:module";
  registerHooks({ resolve(name, context, next) { console.log(name); return next(name, context); } });
  await import(process.argv[2]);`;

const THROWS = `import { Entities } from "@cinema/cinema/durable";
  await using entities = await Entities.open();
  try { entities.at(undefined, "a"); } catch (error) { console.log(error.stack); }`;

/** Checks the package that a project on Node.js has installed from `archive`. */
export async function testBundle(t: Deno.TestContext, project: Project, archive: string): Promise<void> {
  const installed = `${project.folder}/node_modules/@cinema/cinema`;
  const entries = Object.entries<string>(JSON.parse(await read("deno.json")).exports);

  await t.step("each bundled entry point has the same exports as its source, with no duplicated class", async () => {
    const imports = entries.map(([entry]) => `await import("@cinema/cinema${entry.slice(1)}")`);
    await project.write({ "exports.js": `console.log((${describe})([${imports}]).join("\\n"));` });
    const sources = await Promise.all(entries.map(([, path]) => import(new URL(path, ROOT).href)));
    assertEquals((await project.run("exports.js")).split("\n"), describe(sources));
  });

  await t.step("a stack trace names classes and methods", async () => {
    await project.write({ "throws.js": THROWS });
    assertMatch(await project.run("throws.js"), /^ +at \w*Entities\.at \(.*\/chunks\/\w+\.js:/m);
  });

  await t.step("an entry point loads no chunk and no package of a layer that it does not need", async () => {
    await project.write({ "loads.js": LOADS });
    for (
      const [entry, unneeded] of Object.entries({
        remote: /durable|cluster|croner/,
        cluster: /durable|croner/,
        telemetry: /durable|croner/,
        keyed: /durable|store|workflow|sharding|cluster|croner/,
        durable: /remote|cluster|^postgres|protobufjs/,
      })
    ) {
      const loaded = (await project.run(`loads.js @cinema/cinema/${entry}`)).split("\n");
      assert(loaded.some((name) => name.includes("chunks/")));
      assertEquals(loaded.filter((name) => unneeded.test(name)), []);
    }
  });

  await t.step("the declarations have their documentation", async () => {
    assertMatch(await Deno.readTextFile(`${installed}/src/entities/entities.d.ts`), /^ \* @example/m);
  });

  await t.step("the archive is small, and holds no source map and no path of the machine that made it", async () => {
    assertLess((await Deno.stat(archive)).size, ARCHIVE_BYTES_MAX);
    const patterns = ["sourceMappingURL", `${fileURLToPath(ROOT)}src/`, HOME].map((text) => `-e "${text}"`);
    assertEquals(await project.sh(`grep -rlF ${patterns.join(" ")} "${installed}" || [ $? = 1 ]`), "");
  });
}
