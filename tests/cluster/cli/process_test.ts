import { assertEquals } from "@std/assert";
import { needs } from "../../support/permissions.ts";
import { Program } from "../../support/program.ts";

needs("net", "read", "run");

/** Gives a command that waits for a silent service two SIGINTs, which its clock sees `gapMs` apart. */
async function interruptTwice(gapMs: number): Promise<{ code: number; hasCleanedUp: boolean }> {
  const program = `import { runProcess } from "${import.meta.resolve("../../../cluster/cli/process.ts")}";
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
