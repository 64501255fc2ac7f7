/**
 * Finds the programs of a PostgreSQL server: in the folder that the variable `POSTGRES_BIN` names, or else in Debian's
 * folders or on `PATH`.
 *
 * @module
 */

/** The oldest version that the store supports. */
const VERSION_MIN = 14;

/** Debian and Ubuntu have a folder for each version here, outside of `PATH`. */
const DEBIAN = "/usr/lib/postgresql";

const NOT_INSTALLED =
  `PostgreSQL ${VERSION_MIN} or later is not installed (Debian and conda-forge call it "postgresql")`;

/** Why no server can be started on this machine; undefined where one can. */
export function whyNoServer(): string | undefined {
  if (Deno.build.os === "windows") return "a server for tests is started by a POSIX shell, which Windows lacks";
  return installed() === undefined ? NOT_INSTALLED : undefined;
}

/** The folder with `initdb` and `postgres`. Throws if there is none. */
export function binariesFolder(): string {
  const bin = installed();
  if (bin === undefined) throw new Error(`Cannot start a server: ${whyNoServer()}`);
  return bin;
}

function installed(): string | undefined {
  if (Deno.build.os === "windows") return undefined;
  const chosen = Deno.env.get("POSTGRES_BIN");
  if (!chosen) {
    return [...debianFolders(), ...Deno.env.get("PATH")?.split(":") ?? []].find((bin) => versionIn(bin) >= VERSION_MIN);
  }
  // To skip the tests, or to take another server, would pass for a test of the chosen version.
  if (versionIn(chosen) < VERSION_MIN) {
    throw new Error(
      `Cannot use POSTGRES_BIN: "${chosen}" has no program "postgres" of version ${VERSION_MIN} or later`,
    );
  }
  // A server runs in a folder of its own, where a relative path means something else.
  return Deno.realPathSync(chosen);
}

/** The newest version comes first. */
function debianFolders(): string[] {
  try {
    const versions = Array.from(Deno.readDirSync(DEBIAN), ({ name }) => Number(name));
    return versions.sort((a, b) => b - a).map((version) => `${DEBIAN}/${version}/bin`);
  } catch {
    return [];
  }
}

/** The major version of the server in a folder; 0 where there is none. */
function versionIn(bin: string): number {
  try {
    const { stdout } = new Deno.Command(`${bin}/postgres`, { args: ["--version"] }).outputSync();
    return Number(/\d+/.exec(new TextDecoder().decode(stdout))?.[0] ?? 0);
  } catch {
    return 0;
  }
}

/** Runs a program and returns its output. Throws where it fails. */
export async function succeed(command: string, args: string[], options: Deno.CommandOptions = {}): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(command, { ...options, args }).output();
  if (!success) throw new Error(`${command} has failed: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout).trim();
}
