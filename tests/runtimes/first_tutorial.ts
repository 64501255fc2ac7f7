// examples/guide/first_tutorial.md, word for word: its files are saved, and its commands must print what it shows.

import { assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { freePort } from "../../.tools/postgres/server.ts";
import { edited } from "../examples/edited.ts";
import { Program } from "../support/program.ts";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/** A command of the page, and a pattern of the output below it. */
interface Session {
  readonly command: string;
  readonly shown: RegExp;
}

function sessionsOf(stage: string): Session[] {
  return blocks(stage, "console").map((block) => {
    const [command, ...lines] = block.slice("$ ".length).replace("^C", "").trimEnd().split("\n");
    const parts = lines.join("\n").split(/\n?\.\.\.\n?/);
    return { command: command!, shown: new RegExp(`^${parts.map((part) => RegExp.escape(part)).join("[^]*")}$`) };
  });
}

/** Saves the programs of a stage. One that is "continued" is added to the end of its file. */
async function save(stage: string, { folder }: Project): Promise<void> {
  for (const code of blocks(stage, "ts ignore")) {
    const [, file, continued] = /^\/\/ (\w+\.ts)(, continued)?/.exec(code)!;
    await Deno.writeTextFile(`${folder}/${file}`, code, { append: continued !== undefined });
  }
}

/** Follows the tutorial in an empty folder beside a clone. */
export async function testFirstTutorial(t: Deno.TestContext, project: Project): Promise<void> {
  const ports = [freePort(), freePort(), freePort()];
  const page = (await read("examples/guide/first_tutorial.md")).replaceAll(/\b710(\d)\b/g, (_, n) => `${ports[n]}`);
  const [start, ...stages] = page.split(/^## (?=\d)/m);
  assertEquals(stages.length, 7);
  assertNotMatch(await project.sh(blocks(start!, "sh").at(-1)!.replace(/^mkdir.*/, "")), /warning/i);

  await using terminals = new AsyncDisposableStack();
  const open = ({ command }: Session) =>
    terminals.use(new Program(...command.replace("deno run ", "").split(" "), { cwd: project.folder }));
  const run = async ({ command, shown }: Session) => assertMatch(await project.sh(command), shown);
  const follow = (number: number, act: (...sessions: Session[]) => Promise<void>) => {
    const stage = stages[number - 1]!;
    return t.step(stage.slice(0, stage.indexOf("\n")), async () => {
      await save(stage, project);
      await act(...sessionsOf(stage));
    });
  };
  const customer = sessionsOf(stages[4]!).at(-1)!;
  /** Runs the customer, presses Ctrl-C as soon as `office` prints, and returns the customer's output. */
  const interrupt = async (office: Program): Promise<string> => {
    const output = project.sh(customer.command);
    await Promise.race([office.until("Printing"), output]);
    office.signal("SIGINT");
    return await output;
  };

  for (const number of [1, 2, 3]) await follow(number, run);
  await follow(4, async (server, client) => {
    await open(server).until("Ready");
    await run(client);
  });
  await follow(5, async (first, second) => {
    const offices = [open(first), open(second)];
    for (const office of offices) await office.until("Ready");
    const output = await interrupt(offices[1]!);
    assertMatch(output, customer.shown);
    assertEquals(output.match(/ is on sheet /g)?.length, 9, output);
  });
  await follow(6, async (second) => {
    const office = open(second);
    await office.until("Ready");
    assertMatch(await interrupt(office), /^(page \d+ is on sheet \d+\n?){10}$/);
    const { code, stdout, stderr } = await office.ended();
    assertMatch(stdout, second.shown);
    assertEquals([code, stderr], [0, ""]);
  });
  await follow(7, async (test) => {
    await project.sh("deno check --quiet *.ts");
    const command = `${test.command} --no-check`;
    await run({ ...test, command });
    const office = await Deno.readTextFile(`${project.folder}/office.ts`);
    await project.write({ "office.ts": edited(office, { "{ strategy }": "" }) });
    await assertRejects(() => project.sh(command), Error, "1 failed");
  });
}
