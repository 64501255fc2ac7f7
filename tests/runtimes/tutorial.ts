// examples/guide/tutorial.md, word for word: its files are saved, and its commands must print what it shows.

import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { freePort } from "../../.tools/postgres/server.ts";
import { forbidPrompts } from "../support/prompts.ts";
import { blocks, GREETING, HELLO, read } from "./pages.ts";
import { NODE, type Project } from "./project.ts";
import { Registry } from "./registries.ts";

const NODE_FOLDER = "examples/node/tutorial";
const NODE_PAGE = await read(`${NODE_FOLDER}/README.md`);

/** Ms after which a program has hung. */
const LIMIT_MS = 120_000;

/** Just enough of a browser for the bundled page. It prints each new text, and ends at the last. */
const VISIT = `const [origin, hash, action] = Deno.args;
  const element = { set value(text) {
    if (text !== "") console.log(text);
    if (text === "On its way") Deno.exit();
  } };
  Object.defineProperty(globalThis, "location", { value: Object.assign(new URL(origin), { hash }) });
  globalThis.document = { querySelector: () => element };
  import("./page.js");
  while (action === "click" && !element.onclick) await new Promise((resolve) => setTimeout(resolve, 10));
  await element.onclick?.call();`;

type Served = ReturnType<Project["serve"]>;

async function prints(program: Served, text: string): Promise<void> {
  for (const end = Date.now() + LIMIT_MS; !program.output().includes(text); await delay(20)) {
    assert(Date.now() < end, `It did not print "${text}", but:\n${program.output()}`);
  }
}

/** Does what the observer's button does. */
async function skipShipping(program: Served): Promise<void> {
  await prints(program, "The label printer is jammed");
  const [, url, token] = /^Observer: (\S+)\?token=(\S+)\nCharged 12 euros/.exec(program.output())!;
  const headers = { "authorization": `Bearer ${token}`, "content-type": "application/json" };
  const body = JSON.stringify({ action: "skip", kind: "order", key: "order-4", step: "ship", isVoid: true });
  assertMatch(await (await fetch(`${url}repair.json`, { method: "POST", headers, body })).text(), /"changed":1/);
  await prints(program, "Your parcel is on its way");
}

/** A reader of the tutorial, with the servers that are running. */
class Reader implements AsyncDisposable {
  readonly servers: Served[] = [];
  readonly #project: Project;
  /** The free port that stands for 8000. */
  readonly #port: number;
  readonly #audits = new DisposableStack();

  constructor(project: Project, port: number) {
    this.#port = port;
    this.#project = project;
  }

  async save(section: string): Promise<void> {
    for (const code of blocks(section, "ts ignore")) {
      const file = /^\/\/ (\S+)/.exec(code)![1]!;
      const nodeForm = await read(`${NODE_FOLDER}/${file}`);
      assertNotMatch(code, /"node:|\bprocess\./);
      if (!NODE_PAGE.includes(`](${file})`)) assertEquals(`// ${file}\n${nodeForm}`, code);
      await this.#project.write({
        [file]: this.#project.runtime === NODE ? nodeForm.replace("8000", `${this.#port}`) : code,
      });
    }
  }

  async type(section: string): Promise<void> {
    for (const entry of blocks(section, "console").join("").split(/^\$ /m).slice(1)) {
      const [command, ...lines] = entry.trimEnd().split("\n");
      await this.#run(this.#audited(command!), lines.join("\n"));
    }
  }

  /** Makes the reader's disposal fail if a command would prompt in a terminal. */
  #audited(command: string): string {
    if (!command.includes("deno run")) return command;
    const { env } = this.#audits.use(forbidPrompts(command.split(" ")));
    return `DENO_AUDIT_PERMISSIONS='${env.DENO_AUDIT_PERMISSIONS}' ${command}`;
  }

  async #run(command: string, shown: string): Promise<void> {
    const [, name, value] = /^export (\w+)=(.*)/.exec(command) ?? [];
    if (name !== undefined) this.#project.env[name] = value!;
    else if (shown.endsWith("\n^C")) {
      await using program = this.#project.serve(command);
      await prints(program, shown.slice(0, -"^C".length));
      await delay(500); // A person is slower than the commit of the step.
    } else if (shown.startsWith("Observer: ")) {
      await using program = this.#project.serve(command);
      await skipShipping(program);
    } else if (shown.startsWith("Open ")) {
      this.servers.push(this.#project.serve(command));
      await prints(this.servers.at(-1)!, shown);
      assertNotMatch(this.servers.at(-1)!.output(), /warning/i);
    } else {
      const pattern = shown.split("...").map((part) => RegExp.escape(part)).join("[^]*");
      assertMatch(await this.#project.sh(command), new RegExp(`^${pattern}$`));
    }
  }

  /** Orders on the page, and calls `interrupt` while the order is being packed. */
  async order(port: number, interrupt: () => PromiseLike<void>): Promise<void> {
    await using page = this.#project.serve(`deno run -A visit.js http://localhost:${port} ${port} click`);
    await prints(page, "Packing");
    await interrupt();
    await prints(page, "On its way");
  }

  async stopServers(): Promise<void> {
    for (const server of this.servers.splice(0)) await server[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopServers();
    this.#audits.dispose();
  }
}

/** Replaces Deno's commands with those that the page for Node.js gives. */
function forNode(page: string): string {
  const rows = NODE_PAGE.matchAll(/^\| `deno (\w+).*\| `(.+)` +\|$/gm);
  const table = Object.fromEntries(rows.map(([, verb, command]) => [verb, command]));
  return page
    .replaceAll(/deno run( -\w+)?/g, table.run)
    .replaceAll(/(?<=^\$ )deno (\w+).*/gm, (_, verb) => table[verb])
    .replace("ok | 1 passed | 0 failed ...", "... pass 1... fail 0...");
}

/**
 * Follows the tutorial: on Deno in an empty folder beside a clone, and on Node.js in a folder that has the package. Its
 * last stage needs the URL of a database.
 */
export async function testTutorial(t: Deno.TestContext, project: Project, database?: string): Promise<void> {
  const [first, second] = [freePort(), freePort()];
  // The gate has no time to check the types of the library again.
  const isChecked = !Deno.args.includes("--short");
  const isNode = project.runtime === NODE;
  const written = await read("examples/guide/tutorial.md");
  const page = (isNode ? forNode(written) : written)
    .replace("$ deno test", (command) => isChecked ? command : `${command} --no-check`)
    .replaceAll(/\b800[01]\b/g, (port) => `${port === "8000" ? first : second}`)
    .replace(/postgres:\/\/\S+/, `${database}?schema=tutorial`);
  const [start, ...stages] = page.split(/^## (?=\d)/m);
  await using registry = new Registry();
  await registry.offerStd();
  project.env["JSR_URL"] = registry.url;
  await using reader = new Reader(project, first);
  const follow = (stage: string, andThen?: () => Promise<void>) =>
    t.step(stage.slice(0, stage.indexOf("\n")), async () => {
      await reader.save(stage);
      await reader.type(stage);
      await andThen?.();
    });
  const edit = async (file: string, from: RegExp, to: string) =>
    await project.write({ [file]: (await Deno.readTextFile(`${project.folder}/${file}`)).replace(from, to) });

  const setup = blocks(isNode ? NODE_PAGE : start!, "sh")[0]!.replace(/^mkdir.*/, "");
  assertNotMatch(await project.sh(setup), /warning/i);
  await project.write({ "hello.ts": HELLO });
  assertEquals(await project.sh(isNode ? "node hello.ts" : "deno run hello.ts"), GREETING);
  await project.write({ "visit.js": VISIT });
  assertEquals(stages.length, 8);
  for (const stage of stages.slice(0, 5)) await follow(stage);
  await follow(stages[5]!, () =>
    reader.order(first, async () => {
      await reader.servers.pop()![Symbol.asyncDispose]();
      reader.servers.push(project.serve(/^\$ (.* server\.ts)$/m.exec(stages[5]!)![1]!));
    }).finally(() => reader.stopServers()));
  await follow(stages[6]!, async () => {
    if (isNode) await project.sh("npm install @types/node @types/ws");
    if (isChecked) await project.sh("deno check --quiet *.ts");
    await project.sh("cp orders.ts orders.kept");
    await edit("orders.ts", /undo: .*/, "");
    const [test, failure] = isNode ? ["node --test", "fail 1"] : ["deno test --no-check", "1 failed"];
    await assertRejects(() => project.sh(`${test} orders_test.ts`), Error, failure);
    await project.sh("mv orders.kept orders.ts");
  });
  if (database === undefined) return;
  await edit("restock.ts", /"data\/shop.db"/, isNode ? "process.env.DATABASE_URL!" : 'Deno.env.get("DATABASE_URL")!');
  await follow(stages[7]!, () => reader.order(second, () => reader.servers.shift()![Symbol.asyncDispose]()));
}
