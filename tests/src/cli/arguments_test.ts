// The help, wrong arguments, and secrets in errors. Nothing here reaches a store.

import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Arguments } from "../../../src/cli/arguments.ts";
import { COMMANDS } from "../../../src/cli/run.ts";
import { censorOf } from "../../../src/cli/secrets.ts";
import config from "../../../deno.json" with { type: "json" };
import { cinema, fails, HOSTILE, ok } from "./support.ts";

Deno.test("--help lists every command with its options and valid examples", async () => {
  const overview = await ok(cinema("--help"));
  assertEquals(await cinema(""), { code: 2, out: overview, err: "" });
  for (const command of COMMANDS) {
    const help = await ok(cinema(`${command.name} -h`));
    assertEquals(await ok(cinema(`help ${command.name}`)), help);
    assertStringIncludes(overview, `  cinema ${command.name} `);
    for (const name of Object.keys(command.options)) assertStringIncludes(help, `  --${name} `);
    for (const line of help.split("Examples")[0]!.split("\n")) assert(line.length <= 80, line);
    for (const example of command.examples) {
      assertStringIncludes(help, example);
      const words = example.split(/ [|<>] /)[0]!.match(/'.*?'|".*?"|\S+/g)!;
      new Arguments([command.name, ...words], COMMANDS).check(command);
    }
  }
});

Deno.test("--version prints the version of deno.json", async () => {
  assertEquals(await ok(cinema("--version")), `${config.version}\n`);
});

Deno.test("invalid CLI arguments exit with code 2 and suggest a fix", async () => {
  const cases: [string | string[], RegExp][] = [
    ["lsit", /Did you mean list\?/],
    [[HOSTILE], /no command "\\u001b/],
    ["--json", /command is missing/],
    ["list order", /--db or --service/],
    ["list order --db a.db --service http://localhost", /only one/],
    ["list order --stauts held", /Did you mean --status\?/],
    ["list order --status failing", /Use --failing/],
    ["list order --wait", /no option --wait/],
    ["list order --limit", /needs a value/],
    ["list order --db --json", /needs a value/],
    ["list order --limit 0", /at least 1/],
    ["list order --limit 1 --limit 2", /only once/],
    ["list order --all --limit 2", /with --all/],
    ["list order --json=false", /takes no value/],
    ["list order --since yesterday", /an age such as/],
    ["list order --since 1h --until 2h", /earlier than/],
    ["list order --tag ada", /name=value/],
    ["list order --timeout 30", /duration such as/],
    ["list --status held", /without a kind/],
    [["list", "order", "--db", ""], /is not set/],
    ["list order --db http://localhost", /use --service/],
    ["list order --service localhost:8000", /URL of an observer/],
    ["show order", /<key> is missing/],
    [["show", "order", ""], /key is empty/],
    ["show order/17 x", /two arguments/],
    ["show order -5", /Put "--" before/],
    ["start order 1 {a: 1}", /Too many arguments/],
    ["start order 1 tea", /not valid JSON/],
    ["start order 1 -", /input is empty/],
    ['start order 1 {"id":9007199254740993}', /9007199254740993, which would be rounded/],
    ["start order 1 [1e999]", /would be rounded/],
    ["send order 1 null", /must be an object/],
    ["start order 1 --db a.db", /Only its service can change/],
    ["retry order 1 --db a.db", /retried when the service starts/],
    ["backup - --json", /goes to stdout/],
  ];
  for (const [args, error] of cases) await fails(cinema(args), error, 2);
  await fails(cinema("start order 1 -", { stdin: new Uint8Array([34, 0xe9, 34]) }), /UTF-8/, 2);
  await fails(cinema("start order 1 -", { stdin: `[${"{},".repeat(700_000)}{}]` }), /too many values/, 2);
  await fails(cinema("send order 1 -", { stdin: `"\\"${"{},".repeat(700_000)}"` }), /must be an object/, 2);
  await fails(cinema("backup -", { columns: 80 }), /to a terminal/, 2);
  await fails(cinema("list", { env: { CINEMA_DB: "a.db", CINEMA_SERVICE: "http://localhost" } }), /both set/, 2);
});

Deno.test("CLI errors do not echo a secret passed in the wrong argument", async () => {
  const url = "postgres://shop:s3cr3t@localhost/shop";
  const cases = [
    [url],
    ["list", url],
    ["list", "a", "--since", url],
    ["list", "--token=s3cr3t"],
    ["start", "a", "b", url],
  ];
  cases.push(["list", "--service", "http://me:s3cr3t@localhost"], ["list", "--db", `mysql${url.slice(8)}`]);
  cases.push(["http://localhost/?token=s3cr3t"], ["list", "--db", "host=a password=s3cr3t"], ["backup", url]);
  cases.push(["postgres://shop@server:s3cr3t@localhost/shop"]);
  for (const args of cases) {
    const { code, err } = await cinema(args);
    assertEquals([code, err.includes("s3c")], [2, false], err);
  }
  const { err } = await cinema("list --service http://localhost", { env: { CINEMA_TOKEN: "s3cr3t\ntoken" } });
  assertMatch(err, /^cinema: The token must consist/);
});

Deno.test("the CLI redacts secrets in every encoding, and a short one only as a whole word", () => {
  const censor = censorOf(["--db", "postgres://u:p%40ss%22w@rd/1@h/d"], { CINEMA_TOKEN: "a+b", PGPASSWORD: "e" });
  assertEquals(
    censor('p%40ss%22w@rd/1, p@ss"w@rd/1, p@ss\\"w@rd/1, a+b, a%2Bb, e here'),
    "***, ".repeat(5) + "*** here",
  );
});
