// The recipes for files and child processes, with real I/O. `tests/runtimes/` tests `examples/node/logs.ts`.

import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { posixTest } from "../support/posix.ts";
import { blockOf, exampleOf } from "./recipes.ts";

needs("read", "write", "run");

const CONFIG = fileURLToPath(new URL("../../deno.json", import.meta.url));

/** Runs a program in an empty folder, and returns its lines. It must end by itself, so it may leave no child behind. */
async function linesOf(program: string, ...flags: string[]): Promise<string[]> {
  await using stack = new AsyncDisposableStack();
  const cwd = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  await Deno.writeTextFile(`${cwd}/main.ts`, program);
  const args = ["run", "--quiet", `--config=${CONFIG}`, ...flags, "main.ts"];
  const output = await new Deno.Command(Deno.execPath(), { args, cwd, signal: AbortSignal.timeout(HANG_MS) }).output();
  assertEquals({ code: output.code, stderr: new TextDecoder().decode(output.stderr) }, { code: 0, stderr: "" });
  return new TextDecoder().decode(output.stdout).trimEnd().split("\n");
}

posixTest("the recipe's logs report errors, and leave no file or child behind a reader or a stop", "tail", async () => {
  const program = `${await blockOf("recipes/streams", "class Logs")}
    import { ActorSystem, ask } from "@cinema/cinema";
    const files = [];
    const { open } = Deno;
    Deno.open = (path) => open(path).then((file) => (files.push(file), file));
    const system = new ActorSystem();
    const logs = ask(system.spawn(() => new Logs()));
    await Array.fromAsync(await logs.lines()).catch((error) => console.log(error.name));
    await Array.fromAsync(await logs.follow()).catch((error) => console.log(error.message));

    await Deno.writeTextFile("app.log", "é".repeat(499) + "\\r" + ("é".repeat(499) + "\\n").repeat(999));
    console.log((await Array.fromAsync(await logs.lines())).filter((line) => line === "é".repeat(499)).length);
    for (const method of ["lines", "follow"]) {
      for (const moment of ["first read", "between reads", "later read", "stop"]) {
        const reader = (await logs[method]()).getReader();
        if (moment !== "first read") await reader.read();
        if (moment !== "between reads") reader.read().catch(() => {});
        await new Promise((resolve) => setTimeout(resolve));
        if (moment !== "stop") await reader.cancel();
      }
    }
    await system.shutdown({ drain: false });
    onunload = () => {
      for (const file of files) {
        try {
          console.log("Still open", file.statSync().size);
        } catch {}
      }
    };`;
  const lines = await linesOf(program, "--allow-read", "--allow-run", "--allow-write=app.log");
  assertEquals(lines, ["NotFound", "Cannot follow the log", "1000"]);
});

posixTest("the shell command throws if it fails, and ends at an abort", "process groups", async () => {
  const program = `${await exampleOf("node/shell")}
    for (const command of ["true", "exit 3", "sleep 600 & echo started; wait"]) {
      const controller = new AbortController();
      try {
        for await (const _ of outputOf(command, controller.signal)) controller.abort(new Error("Aborted"));
      } catch (error) {
        console.log(error.message);
      }
    }`;
  assertEquals(await linesOf(program, "--allow-run", "--allow-env"), ["The command has failed", "Aborted"]);
});
