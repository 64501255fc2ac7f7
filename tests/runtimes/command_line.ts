// The command line of the installed package, as a process: its streams, signals and exit codes.

import { assertEquals, assertMatch } from "@std/assert";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/** How the manual says to run it. */
const COMMANDS = {
  "Node.js": "npx --no-install cinema",
  "Bun": "bunx --bun --no-install cinema",
  "Deno": "deno run --allow-all npm:@cinema/cinema/cli",
};

const RESULT = '{ text: "\\u001b[2J", total: Money("250"), at: Date("1970-01-01T00:00:00.000Z") }';

/** Runs the first steps of the manual, and then each command against a service and its database. */
export async function testCommandLine(project: Project, postgresUrl: string | undefined): Promise<void> {
  const page = await read("examples/guide/production/command_line.md");
  const command = COMMANDS[project.runtime.name];
  assertEquals(page.includes(command), true);
  const sh = (script: string) => project.sh(`cinema() { ${command} "$@"; }\n${script}`);
  await project.write({
    "orders.ts": blocks(page, "ts")[0]!,
    "service.ts": await read("tests/runtimes/command_line_program.ts"),
  });
  await project.run("orders.ts");
  assertMatch(
    await sh(blocks(page, "sh")[0]!.replaceAll("npx --no-install cinema", "cinema")),
    /17 +done[^]*step charge +done/,
  );
  assertMatch(
    await sh("cinema lsit || echo $?; cinema list --db none.db || echo $?"),
    /list\?\n.*\n2\n.*no such file\n1$/,
  );

  const flags = project.runtime.name === "Deno" ? "--allow-env " : "";
  for (const where of ["cli.db", ...postgresUrl === undefined ? [] : [postgresUrl]]) {
    const db = `--db '${where}'`;
    {
      await using service = await project.start(`${flags}service.ts '${where}'`);
      const env = `export CINEMA_SERVICE='${service.line.replace("Observer: ", "")}'`;
      const to = where === postgresUrl ? db : "";
      await sh(`${env}\nprintf '%s' '"\\u001b[2J"' | cinema start order 1 - ${to}`);
      assertEquals(await sh(`${env}\ncinema send order 1 '{"type":"paid"}' --wait ${to} 2>/dev/null`), RESULT);
      assertMatch(await sh(`${env}\ncinema backup running.gz --force; gunzip <running.gz | tail -1`), /"end":true/);
      if (where !== postgresUrl) await testProcess(project, env);
    }
    assertEquals((await sh(`cinema show order 1 ${db}`)).includes(RESULT), true);
    const copy = `--db ${crypto.randomUUID()}.db`;
    assertMatch(
      await sh(`head -c 200 running.gz >cut.gz; cinema restore cut.gz ${copy} || echo $?`),
      /cut off, in this line or after it: \w.*\n1$/,
    );
    assertEquals((await sh(`cinema restore running.gz ${copy}; cinema show order 1 ${copy}`)).includes(RESULT), true);
    assertMatch(await sh(`cinema backup - ${db} 2>/dev/null | tail -1`), /^\{"end":true/);
  }
}

/** Without `npx` or `bunx` between the shell and the process. */
async function testProcess(project: Project, env: string): Promise<void> {
  const { name, run } = project.runtime;
  const cinema = name === "Deno" ? COMMANDS.Deno : `${run} node_modules/.bin/cinema`;
  const interrupted = await project.sh(`${env}
    : >waiting.log
    ${cinema} start order 2 '"${"x".repeat(100_000)}"' --wait 2>waiting.log &
    until [ -s waiting.log ]; do sleep 0.05; done
    kill -s INT $!
    wait $! || echo $?
    cat waiting.log`);
  assertMatch(interrupted, /^130\nStarted "order\/2"\n.*Only the wait has ended/);
  const closed = await project.sh(`${env}\n{ ${cinema} show order 2 --full || echo $? >&2; } | head -c 1 >/dev/null`);
  assertEquals(closed, "141");
  assertMatch(await project.sh(`${env}\n${cinema} show order 2 --json | wc -c`), /^100\d{3}$/);
  assertMatch(
    await project.sh(`${env}\n${cinema} retry order 2; ${cinema} cancel order 2`),
    /^Retried .*\nStatus now: .*\nCancelled /,
  );
}
