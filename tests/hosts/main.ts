/**
 * Runs the tests with several hosts, each a network namespace with an address of its own, where the machine allows
 * them. Where it does not, the last line says `skipped: ...` and why, and nothing has failed.
 *
 * Everything happens in namespaces that this program opens around the tests: of the network, of mounts and of
 * processes. So nothing reaches the network or the files of the machine, and the system itself takes all of it away
 * when the tests end, however they end.
 *
 * @module
 */

/** What the tests need, by the name of the Debian package that has it. */
const TOOLS: Readonly<Record<string, string>> = {
  unshare: "util-linux",
  nsenter: "util-linux",
  ip: "iproute2",
  nft: "nftables",
};

const inside = new URL("./inside.ts", import.meta.url).href;

/** Opens the namespaces; whoever is not root becomes it in there, and only there. */
const NAMESPACES = [
  "--net",
  "--mount",
  "--pid",
  "--fork",
  "--mount-proc",
  ...Deno.uid() === 0 ? [] : ["--map-root-user"],
];

/** Why the tests cannot run here; undefined when they can. */
async function obstacle(): Promise<string | undefined> {
  if (Deno.build.os !== "linux") return `there are no network namespaces on ${Deno.build.os}`;
  for (const [tool, name] of Object.entries(TOOLS)) {
    if (!await succeeds(tool, tool === "ip" ? "-V" : "--version")) {
      return `"${tool}" is missing; Debian has it in the package ${name}`;
    }
  }
  // Some containers have the tools, and forbid what they do.
  const trial = "mount -t tmpfs tests /run && ip link add one type veth peer name other && nft add table inet t";
  return await succeeds("unshare", ...NAMESPACES, "sh", "-c", trial) ? undefined : "this machine allows no namespaces";
}

async function succeeds(...command: string[]): Promise<boolean> {
  return (await new Deno.Command("sh", { args: withTools(command), stdout: "null", stderr: "null" }).output()).success;
}

/** Arguments of a shell that runs a command, and finds the tools that Debian keeps from the path of ordinary users. */
function withTools(command: readonly string[]): string[] {
  return ["-c", 'export PATH="$PATH:/usr/sbin:/sbin"; exec "$@"', "sh", ...command];
}

const why = await obstacle();
if (why !== undefined) console.log(`skipped: ${why}`);
else {
  const tests = [Deno.execPath(), "run", "--quiet", "--allow-all", inside, ...Deno.args];
  const { code } = await new Deno.Command("sh", {
    args: withTools(["unshare", ...NAMESPACES, ...tests]),
    // It stays open for as long as this program lives: what runs inside ends when it closes.
    stdin: "piped",
  }).spawn().status;
  Deno.exit(code);
}
