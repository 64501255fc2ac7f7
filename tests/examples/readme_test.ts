// A new reader can run everything that README.md and examples/README.md show, as it is written there.

import { assert, assertEquals } from "@std/assert";
import { isThere, readText, ROOT } from "../../.tools/lint/source_tree.ts";
import { inFolder } from "../support/folder.ts";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { forbidPrompts } from "../support/prompts.ts";
import { readCommands, SHORT_PROGRAMS } from "./pages.ts";

needs("read", "run", "write");

/** Runs a command that begins with `deno`, and returns what it prints. Fails if it would prompt in a terminal. */
async function type(command: string, cwd: string): Promise<{ stdout: string; stderr: string }> {
  const args = command.split(" ").slice(1);
  using audit = forbidPrompts(args);
  const { success, ...output } = await new Deno.Command(Deno.execPath(), {
    args,
    cwd,
    env: { NO_COLOR: "1", DENO_NO_PROMPT: "1", ...audit.env },
    signal: AbortSignal.timeout(HANG_MS),
  }).output();
  const [stdout, stderr] = [new TextDecoder().decode(output.stdout), new TextDecoder().decode(output.stderr)];
  assert(success, `${command} has failed:\n${stderr}`);
  return { stdout, stderr };
}

for (const path of ["README.md", SHORT_PROGRAMS]) {
  Deno.test(`each program of ${path} has a command, and prints what the page shows`, () =>
    inFolder(async (folder) => {
      const readme = await readText("README.md");
      const project = `${folder}/project`;
      await Deno.mkdir(project);
      await Deno.symlink(ROOT, `${folder}/cinema`, { type: "dir" });
      await type(/^deno link .*/m.exec(readme)![0], project);

      // The command of the quick start is part of its installation.
      const [, command, greeting] = /^(deno run hello\.ts) +# prints: (.*)/m.exec(readme)!;
      const programs = [...(await readText(path)).matchAll(/^```ts\n([^]*?)^```\n(?:\n```console\n([^]*?)^```)?/gm)];
      for (const [index, [, code, shown]] of programs.entries()) {
        const session = path === "README.md" && index === 0 ? `$ ${command}\n${greeting}\n` : shown;
        assert(session !== undefined, `No command follows this program:\n${code}`);
        for (const [, line, expected] of session.matchAll(/^\$ (.*)\n((?:[^$].*\n)*)/gm)) {
          await Deno.writeTextFile(`${project}/${line!.split(" ").at(-1)}`, code!);
          const { stdout, stderr } = await type(line!, project);
          // Three dots stand for a report in the log.
          assertEquals((stderr === "" ? "" : "...\n") + stdout, expected, `${line}\n${stderr}`);
        }
      }
    }));
}

Deno.test("the tasks and files that the commands of the README, the tests and the benchmarks name exist", async () => {
  const text = (await Promise.all(["README.md", "tests/README.md", "bench/README.md"].map(readText))).join("\n");
  const { tasks } = JSON.parse(await readText("deno.json"));
  const named = Array.from(text.matchAll(/deno\S* task ([\w:]+)/g), ([, name]) => name!);
  assertEquals(named.filter((name) => !(name in tasks)), []);
  const files = text.match(/deno (?:test|bench) [^`\n]*/g)!.flatMap((line) => line.match(/\S+\.ts/g) ?? []);
  assertEquals(files.filter((path) => !isThere(path)), []);
});

// examples_test.ts runs the commands that `readCommands` finds, or names the slow suite that does.
Deno.test("each row of examples/README.md has a command that is tested, or points to a README", async () => {
  const tested = [...(await readCommands()).values()].flat().map((args) => `deno run ${args.join(" ")}`);
  for (const row of (await readText("examples/README.md")).match(/^\| \[.*/gm)!) {
    const cell = row.split("|").at(-2)!;
    const commands = Array.from(cell.matchAll(/`(.*?)`/g), ([, command]) => command!);
    if (commands.length === 0) {
      assert(cell.includes("see its README") && isThere(`examples/${/\((.*?)\)/.exec(row)![1]}/README.md`), row);
    }
    for (const command of commands) {
      const [, folder = ".", task] = /^(?:cd (\S+) && )?deno task (\S+)$/.exec(command) ?? [];
      if (task === undefined) assert(tested.includes(command), `No test runs ${command}`);
      else assert(task in JSON.parse(await readText(`${folder}/deno.json`)).tasks, `There is no task for ${command}`);
    }
  }
});
