// The package under the tools that people use on Node.js: loaders, test runners, bundlers, and flags that threads
// inherit. Each runs the program in `tools/`.

import { assertEquals, assertNotMatch, assertRejects } from "@std/assert";
import { edited } from "../examples/edited.ts";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

const RESULT = "1 2 hello";

const ESBUILD = "esbuild@0.28.2";
const WEBPACK = "webpack@5.114.6 webpack-cli@8.1.2";

const PACKAGES = [
  "tsx@4.23.18",
  "jest@30.5.2",
  "jest-environment-jsdom@30.5.2",
  "vitest@5.1.2",
  "sinon@22.1.0",
  ESBUILD,
  "vite@8.4.6",
  WEBPACK,
];

const THREADED = 'import { runThreaded } from "./threaded.js";';
const TEST = `test("it runs", async () => expect(await runThreaded()).toBe("${RESULT}"), 60_000);`;

const FAKES = 'import { checkFakeTimers } from "./fake_timers.js";';

/** A test of the fake timers of Jest or vitest, whose functions have the same names. */
function fakeTimersTest(api: string, isFakeFirst: boolean): string {
  return `test("fake timers", () => checkFakeTimers({
    install: () => ${api}.useFakeTimers(),
    uninstall: () => ${api}.useRealTimers(),
    advance: (ms) => ${api}.advanceTimersByTime(ms),
    advanceAsync: (ms) => ${api}.advanceTimersByTimeAsync(ms),
  }, ${isFakeFirst}), 60_000);`;
}

/** A test of the spies and of `toEqual` of Jest or vitest. `fields` is the argument that a spied method needs. */
function spiesTest(api: string, fields: string): string {
  return `import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
    class Catalog extends MethodActor {
      list({ limit = 10 }) { return limit; }
    }
    test("a spied method gets its fields, and two addresses differ for toEqual", async () => {
      const list = ${api}.spyOn(Catalog.prototype, "list");
      const system = new ActorSystem();
      const [one, other] = [system.spawn(() => new Catalog()), system.spawn(() => new Catalog())];
      expect(await ask(one).list(${fields})).toBe(10);
      expect(list).toHaveBeenCalledTimes(1);
      expect(one).not.toEqual(other);
      await system.shutdown();
    }, 60_000);`;
}

/** A program that opens entities, and prints 0. */
function opens(where: string): string {
  return `import { Entities } from "@cinema/cinema/durable";
    Entities.open(${where}).then(async (entities) => {
      console.log((await entities.projections()).length);
      await entities.close();
    });`;
}

/** Each bundle runs where there is no `node_modules`, so it must have the PostgreSQL client in it. */
const ALONE =
  'rm -rf ../alone && mv out/url ../alone && cd ../alone && echo \'{"type":"module"}\' > package.json && node';
const BUNDLES_WITH_URL = {
  "esbuild": `npx esbuild url.js --bundle --platform=node --format=esm --minify --outdir=out/url && ${ALONE} url.js`,
  "Vite": `npx vite build --ssr url.js -c bundle.config.js --outDir out/url && ${ALONE} url.js`,
  // Version 7 is the last that uses Rollup.
  "Vite 7, with a top-level await,":
    "npm install --prefix vite7 vite@7.3.8 && node vite7/node_modules/vite/bin/vite.js " +
    `build --ssr awaited.js -c bundle.config.js --outDir out/url && ${ALONE} awaited.js`,
  "webpack": "npx webpack ./url.js --mode production --target node --output-path out/url " +
    `--output-filename [name].cjs && ${ALONE} main.cjs`,
};

const FILES = {
  "main.js": `${THREADED} runThreaded(JSON.parse(process.argv[2] ?? "{}")).then(console.log);`,
  "entry.js": 'import { run } from "./program.js"; run().then(console.log);',
  "jest.test.js": `${THREADED} ${TEST}`,
  "vitest.test.js": `${THREADED} import { expect, test } from "vitest"; ${TEST}`,
  "before.jest.test.js": `${FAKES} import { jest } from "@jest/globals"; ${fakeTimersTest("jest", true)}`,
  "after.jest.test.js": `${FAKES} import { jest } from "@jest/globals"; ${fakeTimersTest("jest", false)}`,
  "before.vitest.test.js": `${FAKES} import { test, vi } from "vitest"; ${fakeTimersTest("vi", true)}`,
  "after.vitest.test.js": `${FAKES} import { test, vi } from "vitest"; ${fakeTimersTest("vi", false)}`,
  "spies.jest.test.js": `import { jest } from "@jest/globals"; ${spiesTest("jest", "{ limit: undefined }")}`,
  "spies.vitest.test.js": `import { expect, test, vi } from "vitest"; ${spiesTest("vi", "")}`,
  "leaks.test.js": `import { test } from "vitest";
    import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
    class Echo extends MethodActor {
      echo() {}
    }
    test("a shutdown leaves nothing pending", async () => {
      const system = new ActorSystem();
      await ask(system.spawn(() => new Echo(), { capacity: 2 })).echo();
      await system.shutdown();
    });`,
  "jsdom.jest.test.js": `/** @jest-environment jsdom */
    import { jest } from "@jest/globals";
    import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
    class Counter extends MethodActor {
      #total = 0;
      add() { return ++this.#total; }
    }
    test.each(["useRealTimers", "useFakeTimers"])("asks use up many time slices, with %s", async (timers) => {
      jest[timers]();
      const system = new ActorSystem();
      const counter = ask(system.spawn(() => new Counter()));
      for (let n = 1; n <= 20_000; n++) if (await counter.add() !== n) throw new Error("Wrong total");
      await system.shutdown();
    }, 60_000);`,
  "sinon.js": `${FAKES} import sinon from "sinon"; let clock;
    await checkFakeTimers({
      install: () => clock = sinon.useFakeTimers(),
      uninstall: () => clock.restore(),
      advance: (ms) => clock.tick(ms),
      advanceAsync: (ms) => clock.tickAsync(ms),
    }, process.argv[2] === "before");`,
  "bundle.config.js": "export default { ssr: { noExternal: true } };",
  "memory.js": opens(""),
  "url.js": opens("process.env.DATABASE_URL"),
  "awaited.js": `import { Entities } from "@cinema/cinema/durable";
    import { ClusterNode } from "@cinema/cinema/cluster";
    import { serveObserver } from "@cinema/cinema/observer";
    const entities = await Entities.open(process.env.DATABASE_URL);
    if (!(entities.node instanceof ClusterNode)) await serveObserver(entities);
    console.log((await entities.projections()).length);
    await entities.close();`,
  "browser.config.js": 'export default { build: { rollupOptions: { input: "memory.js" } } };',
  "no_postgres.js": `import { registerHooks } from "node:module";
    registerHooks({ resolve: (name, context, next) => next(name === "postgres" ? "not-loaded" : name, context) });`,
  "preload.cjs": 'process.env.MODE = "dev";',
  "commonjs/package.json": "{}",
  "commonjs/main.ts": `${THREADED} runThreaded().then(console.log);`,
};

/** Commands whose last line is the result. */
const COMMANDS = {
  "tsx in a CommonJS project": "npx tsx commonjs/main.ts",
  "tsx in an ES module project": "npx tsx main.js",
  "preloads": "NODE_OPTIONS='--require ./preload.cjs' node --import tsx main.js",
  "flags of V8 and of the process": "node --expose-gc --stack-size=2000 --title=shop --enable-source-maps main.js",
  "--input-type": "node --input-type=module < main.js",
  "--permission":
    "node --permission --allow-net --allow-worker --allow-fs-read=. --allow-fs-write=. --no-warnings main.js",
  "esbuild, with names kept": "npx esbuild entry.js --bundle --platform=node --format=esm --minify --keep-names " +
    "--target=es2020 --outfile=out/esbuild.mjs && node out/esbuild.mjs",
  "esbuild, to CommonJS": "npx esbuild entry.js --bundle --platform=node --outfile=out/app.cjs && node out/app.cjs",
  "Vite": "npx vite build --ssr entry.js -c bundle.config.js --outDir out/vite && node out/vite/entry.js",
  "webpack": "npx webpack ./entry.js --mode production --target node --output-path out --output-filename w.cjs && " +
    "node out/w.cjs",
};

/** The files of the program, by their names in a project. */
export async function toolFiles(): Promise<Record<string, string>> {
  const files: Record<string, string> = { ...FILES };
  for (const name of ["program.js", "echoes.js", "threaded.js", "fake_timers.js"]) {
    files[name] = files[`commonjs/${name}`] = await read(`tests/runtimes/tools/${name}`);
  }
  return files;
}

/** Runs the program under each tool, in a project on Node.js that has the package and {@linkcode toolFiles}. */
export async function testTools(t: Deno.TestContext, project: Project, database?: string): Promise<void> {
  await project.sh(`npm install --save-dev ${PACKAGES.join(" ")}`);
  for (const [name, command] of Object.entries(COMMANDS)) {
    await t.step(name, async () => assertEquals((await project.sh(command)).split("\n").at(-1), RESULT));
  }
  await t.step("a program on SQLite loads no PostgreSQL client, and one in memory builds for a browser", async () => {
    assertEquals(await project.sh("node --import ./no_postgres.js entry.js"), RESULT);
    await project.sh(`npx esbuild memory.js --bundle --format=esm --outfile=out/browser/esbuild.js
      npx vite build -c browser.config.js --outDir out/browser/vite
      npx webpack ./memory.js --mode production --output-path out/browser/webpack`);
    assertEquals(await project.sh("node out/browser/esbuild.js"), "0");
  });
  if (database !== undefined) {
    project.env["DATABASE_URL"] = database;
    for (const [name, command] of Object.entries(BUNDLES_WITH_URL)) {
      await t.step(
        `${name} works with a PostgreSQL URL`,
        async () => assertEquals((await project.sh(command)).split("\n").at(-1), "0"),
      );
    }
  }
  await t.step(
    "Sinon's fake timers work",
    async () => void await project.sh("node sinon.js before && node sinon.js after"),
  );
  // The name of a test file is a pattern, which also matches the tests of fake timers, spies and jsdom.
  await t.step("the package works under Jest", async () => {
    await project.sh("NODE_OPTIONS=--experimental-vm-modules npx jest --transform={} jest.test.js");
  });
  for (const pool of ["forks", "threads", "vmThreads"]) {
    await t.step(
      `vitest works with ${pool}`,
      async () => void await project.sh(`npx vitest run --pool=${pool} vitest.test.js`),
    );
  }
  await t.step("the leak check of vitest finds no pending promise after a shutdown", async () => {
    assertNotMatch(await project.sh("npx vitest run leaks.test.js --detect-async-leaks 2>&1"), /\d leaks?\b/);
  });
  await t.step("the package works under --watch with a preload", async () => {
    await using running = await project.start("--watch --require ./preload.cjs main.js");
    assertEquals(running.line, RESULT);
  });
}

/** Checks what differs between the threads of the runtimes, in a project that has {@linkcode toolFiles}. */
export async function testThreads(project: Project): Promise<void> {
  const lines = Array.from({ length: 200 }, (_, n) => `line ${n}`);
  assertEquals((await project.run(`main.js '{"data":200}'`)).split("\n"), [...lines, RESULT]);
  const { name } = project.runtime;
  const limited = `main.js '{"heapMbMax":64,"count":2}'`;
  if (name !== "Bun") assertEquals(await project.run(limited), RESULT);
  const flag =
    { "Deno": "--v8-flags=--max-old-space-size=256", "Node.js": "--max-old-space-size=256", "Bun": "" }[name];
  await assertRejects(() => project.run(`${flag} ${limited}`), Error, "Cannot limit threads to a heapMbMax of 64");
}

/** Builds the manual's threads with webpack, and runs them where only the build is deployed. */
export async function testThreadsWithWebpack(t: Deno.TestContext, project: Project): Promise<void> {
  const page = await read("examples/guide/actors/threads.md");
  const reference = await read("examples/guide/reference/threads.md");
  const bundle = blocks(reference, "sh").find((command) => command.includes("esbuild"))!;
  const startsBundle = blocks(reference, "ts ignore").find((code) => code.includes("pathToFileURL"))!;
  const main = edited(blocks(page, "ts ignore")[0]!, { "./primes.ts": "./primes.js", "await using": "const" });
  const primes = blocks(page, "ts")[0]!;
  await project.write({ "primes.ts": primes });
  await project.sh(`npm install --save-dev ${ESBUILD} ${WEBPACK} pg@8 && npx esbuild primes.ts --outfile=primes.js`);
  await project.write({
    "primes.ts": `import "pg";\n${primes}`,
    "by_source.js": `${main} await threads.shutdown();`,
    "by_bundle.js": `import { pathToFileURL } from "node:url";
      ${main.replace(/^const threads.*$/m, startsBundle)} await threads.shutdown();`,
  });
  // Node.js prints the line of an uncaught error first, so the message would be lost behind minified code.
  await project.sh(`for name in by_source by_bundle; do
      npx webpack ./$name.js --mode production --target node --no-optimization-minimize \\
        --output-path out/$name --output-filename [name].cjs
    done
    rm primes.js`);
  /** Runs a build, beside the thread module that `command` makes, in a folder without sources or packages. */
  async function deploy(name: string, command: string): Promise<string> {
    await project.sh(command);
    return await project.sh(`deployed=$(mktemp -d ../deployed_XXXXXX)
      cp -R out/${name}/. threads "$deployed" && cd "$deployed" && node main.cjs`);
  }
  await t.step("the threads start from the manual's bundle", async () => {
    assertEquals(await deploy("by_bundle", bundle), "[ false, true ]");
  });
  await t.step("without its URL, they look for the source file", async () => {
    await assertRejects(() => deploy("by_source", bundle), Error, `${project.folder}/primes.js`);
  });
  await t.step("without the banner, pg cannot load", async () => {
    await assertRejects(() => deploy("by_bundle", bundle.replace(/--banner.*/, "")), Error, "Dynamic require");
  });
}
