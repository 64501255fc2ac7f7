// The programs of the README and the manual print what their pages show, when they are run with the page's command.

import { assert, assertEquals } from "@std/assert";
import { readSources, readText, ROOT } from "../../.tools/lint/source_tree.ts";
import { inFolder } from "../support/folder.ts";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { forbidPrompts } from "../support/prompts.ts";

needs("read", "run", "write");

/** A program, and the terminal session that follows it, if there is one. */
interface Program {
  code: string;
  session: string | undefined;
}

const PROGRAM = /^```ts\n((?:(?!```).*\n)*)```\n(?:\n```console\n([^]*?)^```)?/gm;

/** The tutorial's sessions include kills and edits, so `tutorial_test.ts` plays them. */
const TUTORIAL = "examples/guide/tutorial.md";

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
  const stdout = new TextDecoder().decode(output.stdout);
  const stderr = new TextDecoder().decode(output.stderr);
  assert(success, `${command} has failed:\n${stderr}`);
  return { stdout, stderr };
}

/** Creates a project in `folder` as the README says, and returns its path. */
async function createProject(folder: string): Promise<string> {
  const project = `${folder}/project`;
  await Deno.mkdir(project);
  await Deno.symlink(ROOT, `${folder}/cinema`, { type: "dir" });
  await type(/^deno link .*/m.exec(await readText("README.md"))![0], project);
  return project;
}

/** Runs each command of a session on the program `code`, and compares the output with the session's. */
async function play({ code, session = "" }: Program, project: string): Promise<void> {
  const commands = [...session.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)];
  assert(commands.length > 0, `This session has no command:\n${session}`);
  for (const [, command = "", expected] of commands) {
    await Deno.writeTextFile(`${project}/${/\S+\.ts\b/.exec(command)![0]}`, code);
    const { stdout, stderr } = await type(command, project);
    // Three dots stand for a report in the log.
    assertEquals((stderr === "" ? "" : "...\n") + stdout, expected, `${command}\n${stderr}`);
  }
  await Deno.remove(`${project}/data`, { recursive: true }).catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  });
}

function programsOf(text: string): Program[] {
  return Array.from(text.matchAll(PROGRAM), ([, code = "", session]) => ({ code, session }));
}

async function playReadme(project: string): Promise<void> {
  const readme = await readText("README.md");
  const programs = programsOf(readme);
  // The command of the quick start is part of its installation.
  const [, command, greeting] = /^(deno run hello\.ts) +# prints: (.*)/m.exec(readme)!;
  programs[0]!.session = `$ ${command}\n${greeting}\n`;
  for (const program of programs) {
    assert(program.session !== undefined, `No command follows this program:\n${program.code}`);
    await play(program, project);
  }
}

// The pages share one project, because Deno compiles the library again for each link to it.
Deno.test("the programs of the README and the manual print what their pages show", (t) =>
  inFolder(async (folder) => {
    const project = await createProject(folder);
    await t.step("README.md, where each program has a command", () => playReadme(project));
    for (const { path, text } of await readSources(".md")) {
      if (!path.startsWith("examples/guide/") || path === TUTORIAL) continue;
      const programs = programsOf(text).filter(({ session }) => session !== undefined);
      if (programs.length === 0) continue;
      await t.step(path, async () => {
        for (const program of programs) await play(program, project);
      });
    }
  }));
