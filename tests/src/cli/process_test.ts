import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Entities, workflow } from "../../../src/durable/mod.ts";
import { until } from "../../support/patience.ts";
import { needs } from "../../support/permissions.ts";
import { Program } from "../../support/program.ts";
import { openShop, TOKEN } from "./support.ts";

needs("net", "read", "run");

/** Gives a command that waits for a silent service two SIGINTs, which its clock sees `gapMs` apart. */
async function interruptTwice(gapMs: number): Promise<{ code: number; hasCleanedUp: boolean }> {
  const program = `import { runProcess } from "${import.meta.resolve("../../../src/cli/process.ts")}";
  process.stdin.once("data", () => {
    const firstMs = performance.now();
    for (const nowMs of [firstMs, firstMs + ${gapMs}]) {
      performance.now = () => nowMs;
      process.emit("SIGINT");
    }
  });
  await runProcess();`;
  using service = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  await using command = new Program(
    { env: { CINEMA_SERVICE: `http://127.0.0.1:${service.addr.port}/` } },
    "--allow-all",
    `data:application/javascript,${encodeURIComponent(program)}`,
    "backup",
    "-",
  );
  using _connection = await service.accept();
  await command.type("");
  const { code, stderr } = await command.ended();
  return { code, hasCleanedUp: stderr.includes("Interrupted by SIGINT") };
}

Deno.test("the command line cleans up if one Ctrl-C arrives twice", async () => {
  assertEquals(await interruptTwice(200), { code: 130, hasCleanedUp: true });
});

Deno.test("the command line exits immediately at a second Ctrl-C after a quarter of a second", async () => {
  assertEquals(await interruptTwice(300), { code: 130, hasCleanedUp: false });
});

// The terminal comes from `script` of util-linux.
Deno.test("a bulk skip asks its question after a result was typed in a terminal", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  await using shop = await openShop();
  const entities = shop.entities as Entities;
  const Mails = workflow("mail", (_: void, { step }) => step("send", () => Promise.reject(new Error("503"))));
  entities.host(Mails);
  await entities.at(Mails, "1").start();
  await until(async () => await entities.count(Mails, { isFailing: true }) === 1);
  const command = `'${Deno.execPath()}' run -qA '${import.meta.resolve("../../../src/cli/bin.ts")}' ` +
    "skip mail --failing --step send --result -";
  await using terminal = new Deno.Command("script", {
    args: ["-qec", command, "/dev/null"],
    env: { CINEMA_SERVICE: shop.url, CINEMA_TOKEN: TOKEN },
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const keyboard = terminal.stdin.getWriter();
  await keyboard.write(new TextEncoder().encode("1\r\x04"));
  let screen = "";
  for await (const text of terminal.stdout.pipeThrough(new TextDecoderStream())) {
    const wasAsked = screen.includes("[y/N]");
    screen += text;
    if (!wasAsked && screen.includes("[y/N]")) await keyboard.write(new TextEncoder().encode("y\r"));
  }
  await keyboard.close();
  assertStringIncludes(screen, "1 changed");
});
