// The examples of the manual for web frameworks, word for word, with the real packages.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { freePort } from "../../.tools/postgres/server.ts";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

const PACKAGES = [
  "hono@5.0.5 @hono/node-server@2.2.0 express@5.3.0 ws@8.23.4 zod@4.6.7 ai@7.1.5",
  "next@16.5.3 react@19 react-dom@19 svelte@5.63.0 happy-dom@21.0.4 esbuild",
  "compression@1 connect-timeout@1 cors@2 express-session@1 helmet@8 morgan@1",
  "typescript @types/node @types/express @types/react @types/ws",
].join(" ");

const TSC = "npx tsc --ignoreConfig --noEmit --strict --skipLibCheck --module preserve --target esnext " +
  "--allowImportingTsExtensions --allowJs --jsx react-jsx --types node";

/** The files that the manual leaves to its reader. */
const YOURS = {
  "model.ts": `import type { LanguageModel } from "ai";
    import { model as mock } from "./model.js";
    export const model: LanguageModel = mock;`,
  "app/layout.js": "export default ({ children }) => <html><body>{children}</body></html>;",
  // The step before the build checks the types.
  "next.config.js": "export default { experimental: { cpus: 1 }, typescript: { ignoreBuildErrors: true } };",
};

/** Replaces the line that makes the application of Express. */
const MIDDLEWARE =
  `import compression from "compression"; import timeout from "connect-timeout"; import cors from "cors";
  import session from "express-session"; import helmet from "helmet"; import morgan from "morgan";
  import { ops } from "./ops.ts";
  const app = express().use(morgan("tiny"), timeout("60s"), helmet(), cors(), compression({ threshold: 0 }));
  app.use(session({ secret: "secret", resave: false, saveUninitialized: true }), ops);`;

/** Replaces the beginning of the call of the model. */
const WITH_TOOL =
  `streamText({ stopWhen: stepCountIs(5), tools: { look: { inputSchema: z.object({}), execute: () => "blue" } },`;

/** The blocks that begin with the name of a file, for a server on this port. */
async function filesOfManual(port: number): Promise<Record<string, string>> {
  const pages = await Promise.all(
    ["frameworks", "react_svelte", "ai"].map((page) => read(`examples/guide/${page}.md`)),
  );
  const files = ["ts ignore", "tsx ignore", "svelte"].flatMap((language) => blocks(pages.join("\n"), language));
  return Object.fromEntries(files.flatMap((code) => {
    const local = code.replace("localhost:3000", `127.0.0.1:${port}`)
      .replace("port: 3000", `port: ${port}, hostname: "127.0.0.1"`)
      .replace("listen(3000)", `listen(${port}, "127.0.0.1")`);
    return /^(?:\/\/|<!--) (\S+\.(?:tsx?|svelte))\b/.exec(code)?.slice(1).map((file) => [file, local]) ?? [];
  }));
}

/** Tries them in a project of Node.js that has the package. */
export async function testFrameworks(t: Deno.TestContext, project: Project): Promise<void> {
  const port = freePort();
  const files = await filesOfManual(port);
  await project.write({ ...files, ...YOURS });
  for (const name of ["approve.js", "components.js", "model.js", "answer.js", "observe.js"]) {
    await project.write({ [name]: await read(`tests/runtimes/frameworks/${name}`) });
  }
  Object.assign(project.env, { PORT: `${port}`, OPS_TOKEN: crypto.randomUUID(), NEXT_TELEMETRY_DISABLED: "1" });
  await project.sh(`npm install ${PACKAGES}`);
  const approves = async (...transports: string[]) => {
    for (const transport of transports) assertEquals(await project.run(`approve.js ${transport}`), "Refunded");
  };

  await t.step("types", async () => {
    await project.sh(
      `${TSC} ${Object.keys(files).filter((name) => /\.tsx?$/.test(name)).map((name) => `'${name}'`).join(" ")}`,
    );
  });
  const parser = "app.use(express.json());\n";
  await project.write({
    "express_parser_last.ts": files["express.ts"]!.replace(parser, "").replace("app.listen", `${parser}app.listen`),
    "express_any_type.ts": files["express.ts"]!.replace("json()", 'json({ type: "*/*", strict: false })'),
    "express_text.ts": files["express.ts"]!.replace("express.json()", 'express.text({ type: "*/*" })'),
  });
  for (const server of ["hono", "express", "express_parser_last", "express_any_type", "express_text"]) {
    await t.step(server, async () => {
      await using _ = project.serve(`node ${server}.ts`);
      const mode = server === "express" ? "strict" : "";
      await approves(...["none", "httpTransport", "fallbackTransport"].map((transport) => `${transport} ${mode}`));
    });
  }
  await t.step("Express with the usual middleware, and the observer", async () => {
    const code = files["express.ts"]!.replace("express.json()", "express.json({ strict: false })");
    await project.write({ "wrapped.ts": code.replace("const app = express();", MIDDLEWARE) });
    await using _ = project.serve("node wrapped.ts");
    await approves("none", "httpTransport");
    assertEquals(await project.run("observe.js"), "observed");
  });
  for (const framework of ["react", "svelte"]) {
    await t.step(framework, async () => {
      await using _ = project.serve("node hono.ts");
      assertEquals(await project.run(`components.js ${framework}`), "approved");
    });
  }
  await t.step("ai", async () => {
    const code = files["answers.ts"]!.replace('"answer"', '"tool_answer"').replace("streamText({", WITH_TOOL);
    await project.write({ "tool_answers.ts": `import { stepCountIs } from "ai"; import { z } from "zod";\n${code}` });
    assertEquals(await project.run("answer.js"), "whole");
  });
  await t.step("Next.js", async () => {
    await project.sh("npx next build");
    await using _ = project.serve("npx next start --hostname 127.0.0.1");
    await approves("httpTransport", "fallbackTransport");
    assertStringIncludes(await (await fetch(`http://127.0.0.1:${port}`)).text(), "<p>Connecting</p>");
  });
}
