// The commands that README.md and examples/README.md show exist, and are tested.

import { assert, assertEquals } from "@std/assert";
import { isThere, readText } from "../../.tools/lint/source_tree.ts";
import { needs } from "../support/permissions.ts";
import { readCommands } from "./pages.ts";

needs("read");

Deno.test("the tasks and files that the commands of the README, the tests and the benchmarks name exist", async () => {
  const text = (await Promise.all(["README.md", "tests/README.md", "bench/README.md"].map(readText))).join("\n");
  const { tasks } = JSON.parse(await readText("deno.json"));
  const named = Array.from(text.matchAll(/deno\S* task ([\w:]+)/g), ([, name]) => name!);
  assertEquals(named.filter((name) => !(name in tasks)), []);
  const files = text.match(/deno (?:test|bench) [^`\n]*/g)!.flatMap((line) => line.match(/\S+\.ts/g) ?? []);
  assertEquals(files.filter((path) => !isThere(path)), []);
});

// examples_test.ts runs the commands that `readCommands` finds, or names the slow suite that does.
Deno.test("each row of examples/README.md has a command that is tested, points to a README, or is to be copied", async () => {
  const tested = [...(await readCommands()).values()].flat().map((args) => `deno run ${args.join(" ")}`);
  for (const row of (await readText("examples/README.md")).match(/^\| \[.*/gm)!) {
    const cell = row.split("|").at(-2)!;
    const commands = Array.from(cell.matchAll(/`(.*?)`/g), ([, command]) => command!);
    if (commands.length === 0 && !cell.includes("to copy")) {
      assert(cell.includes("see its README") && isThere(`examples/${/\((.*?)\)/.exec(row)![1]}/README.md`), row);
    }
    for (const command of commands) {
      const [, folder = ".", task] = /^(?:cd (\S+) && )?deno task (\S+)$/.exec(command) ?? [];
      if (task === undefined) assert(tested.includes(command), `No test runs ${command}`);
      else assert(task in JSON.parse(await readText(`${folder}/deno.json`)).tasks, `There is no task for ${command}`);
    }
  }
});
