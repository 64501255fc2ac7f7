// Hosts with addresses of their own, on one machine: network namespaces that are joined by a bridge. It works inside
// of what main.ts opens, which also takes everything away again.

import { NodeProcess } from "../support/node_process.ts";
import type { NodeSetup } from "../support/node_program.ts";

/** Runs a command to its end, and returns what it printed. */
async function run(command: readonly string[], input = ""): Promise<string> {
  const child = new Deno.Command(command[0]!, {
    args: command.slice(1),
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(input)).catch(() => "It has read enough");
  await writer.close().catch(() => "It has ended");
  const { success, stdout, stderr } = await child.output();
  const text = new TextDecoder().decode(stdout);
  if (success) return text;
  throw new Error(`${command.join(" ")}\n${input}\n${text}${new TextDecoder().decode(stderr)}`);
}

/** Names of interfaces have up to 15 characters, and those of tests that run side by side must differ. */
function freshName(): string {
  return crypto.getRandomValues(new Uint8Array(5)).toHex();
}

/** One host. */
export class Host {
  readonly address: string;
  readonly #name: string;

  constructor(name: string, address: string) {
    this.#name = name;
    this.address = address;
  }

  /** Runs a command here to its end. */
  run(...command: string[]): Promise<string> {
    return run(this.command(command));
  }

  /** Says what host names mean here, from the next process on: lines as in /etc/hosts. */
  async names(lines: readonly string[]): Promise<void> {
    await Deno.writeTextFile(`/run/hosts-${this.#name}`, ["127.0.0.1 localhost", ...lines, ""].join("\n"));
  }

  /** Adds rules of nftables to what comes in (`in`) or goes out (`out`). */
  async rules(chain: "in" | "out", ...rules: string[]): Promise<void> {
    await run(this.command(["nft", "-f", "-"]), rules.map((rule) => `add rule inet test ${chain} ${rule}\n`).join(""));
  }

  /** Takes all of those rules away. */
  async allow(): Promise<void> {
    await this.run("nft", "flush table inet test");
  }

  /**
   * From now on everything is dropped, without a word, that belongs to the connections of this moment; new ones can be
   * made. So does a firewall on the way that has lost its table.
   */
  async forgetConnections(): Promise<void> {
    const open = (await this.run("ss", "-Htn", "state", "established")).trim().split("\n").filter(Boolean);
    const rules = open.map((line) => {
      const [here, there] = line.trim().split(/\s+/).slice(2).map((end) => end.split(":") as [string, string]);
      return `ip saddr ${there![0]} tcp sport ${there![1]} tcp dport ${here![1]} drop`;
    });
    await this.rules("in", ...rules);
  }

  /** Starts a node here, which listens on port 7000 of every address and is reached at the one of this host. */
  node(id: string, setup: Partial<NodeSetup> = {}): Promise<NodeProcess> {
    const options = { insecure: true, advertise: `${this.address}:7000`, ...setup.options };
    const all = { addr: "0.0.0.0:7000", seeds: [], ...setup, id, options };
    return NodeProcess.start(all, (command) => this.command(command));
  }

  /** The command line that runs a command in the network of this host, and with its names. */
  command(command: readonly string[]): string[] {
    const names = 'mount --bind "$0" /etc/hosts && exec "$@"';
    const hosts = `/run/hosts-${this.#name}`;
    return [
      ...["nsenter", `--net=/run/netns/${this.#name}`],
      ...["unshare", "--mount", "sh", "-c", names, hosts],
      ...command,
    ];
  }
}

/** Hosts 10.0.0.1, 10.0.0.2 and so on, of one network. The tests themselves have the addresses `own` in it. */
export async function startHosts(count: number, own: readonly string[] = []): Promise<Host[]> {
  const bridge = `br${freshName()}`;
  await run(["ip", "-batch", "-"], `link add ${bridge} type bridge\nlink set ${bridge} up\n`);
  for (const address of own) await run(["ip", "addr", "add", `${address}/24`, "dev", bridge]);
  return await Promise.all(Array.from({ length: count }, async (_, i) => {
    const name = freshName();
    const host = new Host(name, `10.0.0.${i + 1}`);
    await run(["ip", "netns", "add", name]);
    await run(
      ["ip", "-batch", "-"],
      `link add p${name} type veth peer name eth0 netns ${name}\nlink set p${name} master ${bridge} up\n`,
    );
    await run(
      ["ip", "-netns", name, "-batch", "-"],
      `link set lo up\naddr add ${host.address}/24 dev eth0\nlink set eth0 up\n`,
    );
    await host.names([]);
    await host.run("nft", "add table inet test");
    for (const [chain, hook] of [["in", "input"], ["out", "output"]]) {
      await host.run("nft", `add chain inet test ${chain} { type filter hook ${hook} priority 0; }`);
    }
    return host;
  }));
}
