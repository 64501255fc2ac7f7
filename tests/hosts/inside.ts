// The first process in the namespaces that main.ts opens: the system ends all others there when it ends. It runs the
// tests, and ends with them, or as soon as main.ts is gone.

const { success } = await new Deno.Command("mount", { args: ["-t", "tmpfs", "tests", "/run"] }).output();
if (!success) throw new Error("Cannot hide /run of the machine");
await Deno.mkdir("/run/netns");
await new Deno.Command("ip", { args: ["link", "set", "lo", "up"] }).output();

// Their names do not end in "_test": `deno test` alone must not run them, because they need these namespaces.
const names = Deno.args.length > 0 ? Deno.args : ["seeds", "addresses", "firewall"];
const files = names.map((name) => `${import.meta.dirname}/${name}.ts`);
const tests = new Deno.Command(Deno.execPath(), {
  args: ["test", "--no-check", "--allow-all", "--parallel", ...files],
  // They mostly wait, for each other's time-outs and not for the processor.
  env: { DENO_JOBS: "3" },
  stdin: "null",
}).spawn();
const orphaned = Deno.stdin.readable.pipeTo(new WritableStream()).then(() => 1);
Deno.exit(await Promise.race([tests.status.then(({ code }) => code), orphaned]));
