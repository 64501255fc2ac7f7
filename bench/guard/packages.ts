/**
 * Runs the built package on each runtime and database. The runtimes differ in their SQLite, their sockets and their
 * compiler, so a change can be slow on one of them alone.
 *
 * @module
 */

import { whyNoServer } from "../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { BUN, DENO, HOME, NODE, Project, type Runtime } from "../../tests/runtimes/project.ts";
import { table } from "../peers/table.ts";
import { SideProcess } from "./side_process.ts";

const RUNTIMES: Readonly<Record<string, Runtime>> = {
  deno: { ...DENO, run: "deno run --quiet --allow-all" },
  node: NODE,
  bun: BUN,
};

const PROGRAM = ["guard/package_side.ts", "durable/workloads.ts"];

/** What stands for a file of benchmarks, such as `package/node/sqlite`. PostgreSQL needs an installed server. */
export const PACKAGE_FILES: readonly string[] = ["sqlite", ...whyNoServer() === undefined ? ["postgres"] : []]
  .flatMap((database) => Object.keys(RUNTIMES).map((runtime) => `package/${runtime}/${database}`));

/** Packs and installs checkouts, and starts their processes. Each process gets an empty store. */
export class Packages implements AsyncDisposable {
  /** The folder in which the package of each checkout is installed. */
  readonly #folders: Map<string, string> = new Map();
  #server: PostgresServer | undefined;
  #stores = 0;

  /** Starts the process of a checkout for one of `PACKAGE_FILES`. */
  async start(checkout: string, file: string): Promise<SideProcess> {
    const [, name, database] = file.split("/");
    const runtime = RUNTIMES[name!]!;
    const cwd = this.#folders.get(checkout) ?? await this.#install(checkout);
    const store = database === "sqlite" ? `${++this.#stores}.db` : await this.#newDatabase();
    const { env } = await Project.create(runtime);
    const [program, ...flags] = runtime.run.split(" ");
    return new SideProcess(program!, { args: [...flags, PROGRAM[0]!, file, store], cwd, env });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.[Symbol.asyncDispose]();
  }

  async #install(checkout: string): Promise<string> {
    const project = await Project.create(DENO);
    for (const path of PROGRAM) await project.write({ [path]: await Deno.readTextFile(`bench/${path}`) });
    const archive = `${HOME}/${this.#folders.size}.tgz`;
    // If the checkout cannot be packed, its processes fail, and the report says so.
    await project.sh(`npm init --yes --init-type=module
      (cd "${checkout}" && deno task pack "${archive}") && npm install "${archive}"`).catch(console.error);
    this.#folders.set(checkout, project.folder);
    return project.folder;
  }

  async #newDatabase(): Promise<string> {
    this.#server ??= await PostgresServer.start();
    const name = `side_${++this.#stores}`;
    await this.#server.value(`create database ${name}`);
    return new URL(name, this.#server.url).href;
  }
}

/** The CPU time of each workload on each runtime, beside Deno's. Takes the ns of the benchmarks, by their names. */
export function runtimesTable(cpuNs: ReadonlyMap<string, number>): string | undefined {
  const prefix = "package/deno/";
  const rows = [...cpuNs].filter(([name]) => name.startsWith(prefix)).map(([ofDeno, denoNs]) => {
    const name = ofDeno.slice(prefix.length);
    const cells = Object.keys(RUNTIMES).map((runtime) => {
      const value = cpuNs.get(`package/${runtime}/${name}`);
      return value === undefined ? "" : { value, ratio: value / denoNs, unit: "ns" as const };
    });
    return { name, cells };
  });
  return rows.length === 0 ? undefined : table(Object.values(RUNTIMES).map(({ name }) => name), rows);
}
