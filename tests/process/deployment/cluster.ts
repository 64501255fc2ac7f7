/**
 * A cluster of real processes, which start and stop as a platform makes them. Each runs a program that calls `serve`
 * of `member.ts`: on Deno or Node.js, with or without PostgreSQL, and with this checkout or a released commit.
 * @module
 */

import { fileURLToPath, pathToFileURL } from "node:url";
import { succeed } from "../../../.tools/postgres/binaries.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { linkNode } from "../../runtimes/node.ts";
import { checkOut } from "../../support/check_out.ts";
import { Program, type Result } from "../../support/program.ts";
import type { MemberSetup } from "./member.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** What a cluster runs on. */
export interface Platform {
  readonly runtime: "Deno" | "Node.js";
  readonly store: "PostgreSQL" | "no store";
}

export const PLATFORMS: readonly Platform[] = [
  { runtime: "Deno", store: "no store" },
  { runtime: "Deno", store: "PostgreSQL" },
  { runtime: "Node.js", store: "no store" },
  { runtime: "Node.js", store: "PostgreSQL" },
];

/** A process that has reported itself ready. */
export interface Member {
  readonly name: string;
  /** Its address, which later members use as a seed. */
  readonly addr: string;
  readonly program: Program;
}

/** Starts and stops the processes. Disposal kills those that are left. */
export class ProcessCluster implements AsyncDisposable {
  /** The members that have not been stopped, oldest first. */
  readonly members: Set<Member> = new Set();
  readonly #program: string;
  readonly #stack: AsyncDisposableStack = new AsyncDisposableStack();
  readonly #folder: string = Deno.makeTempDirSync({ prefix: "cinema_deployment_" });
  /** The import map of each commit that has run, where undefined is this checkout. */
  readonly #importMaps: Map<string | undefined, Promise<string>> = new Map();
  #node: string | undefined;
  #url: string | undefined;

  private constructor(program: string) {
    this.#program = program;
    this.#stack.defer(() => Deno.remove(this.#folder, { recursive: true }));
  }

  /** Prepares the platform. `program` is a file URL. */
  static async open(program: string, { runtime, store }: Platform): Promise<ProcessCluster> {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(new ProcessCluster(fileURLToPath(program)));
    if (runtime === "Node.js") await cluster.#installNode();
    if (store === "PostgreSQL") cluster.#url = cluster.#stack.use(await PostgresServer.start()).url;
    stack.move();
    return cluster;
  }

  /**
   * Starts a member, with the library of a released `commit` or else of this checkout, and waits until it is ready.
   * `otherProgram` is the file URL of a program to run instead of the cluster's.
   */
  async start(name: string, commit?: string, otherProgram?: string): Promise<Member> {
    const importMap = await this.#importMaps.getOrInsertComputed(commit, () => this.#writeImportMap(commit));
    const setup: MemberSetup = { name, url: this.#url, seeds: [...this.members].map(({ addr }) => addr) };
    const flags = this.#node === undefined
      ? ["--quiet", "--allow-all", "--no-config", `--import-map=${importMap}`]
      : ["--no-warnings", `--import=${import.meta.resolve("./node_imports.ts")}`];
    const surroundings = { cwd: this.#folder, env: { IMPORT_MAP: importMap }, node: this.#node };
    const path = otherProgram === undefined ? this.#program : fileURLToPath(otherProgram);
    const program = this.#stack.use(new Program(...flags, path, JSON.stringify(setup), surroundings));
    const ready = await program.until("ready at ").catch(async (cause) => {
      throw new Error(`${name} has not started:\n${(await program.ended()).stderr}`, { cause });
    });
    const member = { name, addr: ready.slice("ready at ".length), program };
    this.members.add(member);
    return member;
  }

  /** Sends SIGTERM to some members at once, and waits until they have exited. */
  stop(...members: readonly Member[]): Promise<Result[]> {
    for (const member of members) {
      this.members.delete(member);
      member.program.signal("SIGTERM");
    }
    return Promise.all(members.map(({ program }) => program.ended()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  async #installNode(): Promise<void> {
    this.#node = await linkNode("26", this.#folder);
    const { imports } = JSON.parse(await Deno.readTextFile(`${ROOT}deno.json`));
    const packages = Object.values<string>(imports).filter((to) => to.startsWith("npm:")).map((to) => to.slice(4));
    await succeed("npm", ["install", "--silent", "--no-audit", "--no-fund", "--prefix", this.#folder, ...packages]);
  }

  /** Maps the package's entries, and what they import, to the files of one commit. Returns the path of the map. */
  async #writeImportMap(commit: string | undefined): Promise<string> {
    const root = commit === undefined ? ROOT : `${this.#folder}/${commit}/`;
    if (commit !== undefined) {
      await Deno.mkdir(root);
      await checkOut(commit, root, []);
    }
    const { exports, imports, scopes } = JSON.parse(await Deno.readTextFile(`${root}deno.json`));
    // Unlike `deno.json`, an import map needs an entry of its own for the files of a package.
    for (const [name, to] of Object.entries<string>(imports)) {
      if (to.startsWith("npm:")) imports[`${name}/`] = `npm:/${to.slice(4)}/`;
    }
    const urlOf = (path: string) => pathToFileURL(root + path).href;
    for (const [entry, path] of Object.entries<string>(exports)) {
      imports[`@cinema/cinema${entry.slice(1)}`] = urlOf(path);
    }
    for (const [name, path] of Object.entries<string>(scopes["file:///"])) imports[name] = urlOf(path);
    const path = `${this.#folder}/imports_${commit ?? "checkout"}.json`;
    await Deno.writeTextFile(path, JSON.stringify({ imports }));
    return path;
  }
}
