// The supervision tree of the recipes, as a real process. Node.js and Bun run its form with `node:http`.

import { once } from "node:events";
import { connect } from "node:net";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { edited } from "../examples/edited.ts";
import { until } from "../support/patience.ts";
import { read } from "./pages.ts";
import type { Project } from "./project.ts";
import { testStopping } from "./stopping.ts";

const CONNECT = "await ctx.sleep(500);";
const QUERY = 'return "42 rows";';
const REPORT = "async report(): Promise<string> {";

const SIGNALLED = 'await new Promise((resolve) => process.once("SIGTERM", resolve));';

/** Edits with which each form of the program prints its port. */
const DENO_PORT = { "Deno.serve({": '$& onListen: ({ port }) => console.log("Listening on " + port),' };
const NODE_PORT = { '"Listening on http://127.0.0.1:8000"': '"Listening on " + this.#server.address().port' };

/** Edits with which the program takes a free port, and prints what the tests look for. */
const PROBES = {
  "8000": "0",
  "// Disconnect here": 'console.log("Disconnected"); $&',
  "const system =": 'console.log("Process " + process.pid); $&',
};

/** A running copy of the page's program. */
interface ServiceProcess extends AsyncDisposable {
  /** Waits for a line that starts with `text`, and returns the rest of it. */
  printed(text: string): Promise<string>;
  /** Returns the body of a successful response, or else its status. */
  request(): Promise<string | number>;
  terminate(): Promise<void>;
  /** Waits for the exit, and returns its code and the lines that were printed, without their port. */
  ended(): Promise<{ code: number; lines: string[] }>;
}

async function program({ runtime }: Project): Promise<string> {
  return await read(runtime.name === "Deno" ? "examples/service_tree.ts" : "examples/node/supervision_tree.ts");
}

async function start(project: Project, edits: Record<string, string> = {}): Promise<ServiceProcess> {
  const port = project.runtime.name === "Deno" ? DENO_PORT : NODE_PORT;
  await project.write({ "tree.ts": edited(await program(project), { ...PROBES, ...port, ...edits }) });
  const run = project.runtime.name === "Deno" ? "deno run --allow-net" : project.runtime.run;
  const running = project.serve(`(set +e; ${run} tree.ts; echo "Exit $?")`);
  const printed = async (text: string): Promise<string> =>
    (await until(() => new RegExp(`^${text} ?(.*)\n`, "m").exec(running.output()), `"${text}" is printed`))[1]!;
  return {
    printed,
    async request(): Promise<string | number> {
      const response = await fetch(`http://127.0.0.1:${await printed("Listening on")}`);
      const body = await response.text();
      return response.ok ? body : response.status;
    },
    terminate: async () => Deno.kill(Number(await printed("Process")), "SIGTERM"),
    async ended(): Promise<{ code: number; lines: string[] }> {
      const code = Number(await printed("Exit"));
      return { code, lines: running.output().replace(/ on \d+/, "").trim().split("\n").slice(1, -1) };
    },
    [Symbol.asyncDispose]: running[Symbol.asyncDispose],
  };
}

/** Runs the page's service through each way in which it ends. */
export async function testSupervisionTree(t: Deno.TestContext, project: Project): Promise<void> {
  if (project.runtime.name === "Deno") {
    await t.step("the program compiles", async () => {
      await project.write({ "tree.ts": await program(project) });
      await project.sh("deno check tree.ts");
    });
  }

  if (project.runtime.name === "Node.js") {
    const edits = { "8000": "process.env.PORT", "const service =": "probeSystem(system); $&" };
    await project.write({ "tree.ts": edited(await program(project), edits) });
    await testStopping(t, project, {
      command: "node --import ./probe.ts tree.ts",
      limitMs: 12_000,
      except: ["a silent WebSocket"],
    });
  }

  await t.step("the service starts in order, and answers its open request at SIGTERM", async () => {
    await using service = await start(project, {
      [CONNECT]: '$& console.log("Connected");',
      [REPORT]: `$& console.log("Working");
        ${SIGNALLED}
        await new Promise((resolve) => setTimeout(resolve, 100));`,
    });
    const [body] = await Promise.all([service.request(), service.printed("Working").then(service.terminate)]);
    assertEquals(body, "Found 42 rows");
    assertEquals(await service.ended(), { code: 0, lines: ["Connected", "Listening", "Working", "Disconnected"] });
  });

  await t.step("the service stops cleanly at SIGTERM during its start", async () => {
    await using service = await start(project, {
      [CONNECT]: `console.log("Connecting");
        await process.getBuiltinModule("node:timers/promises").setTimeout(1e9, 0, { signal: ctx.stopping });`,
    });
    await service.printed("Connecting");
    await service.terminate();
    const { code, lines } = await service.ended();
    assertEquals(
      { code, lines: lines.sort() },
      { code: 0, lines: ["Connecting", "Disconnected", "The service did not start"] },
    );
  });

  await t.step("the service stops cleanly at SIGTERM although a client never finishes its request", async () => {
    await using service = await start(project, { "2_000": "100" });
    const socket = connect(Number(await service.printed("Listening on")), "127.0.0.1").resume();
    const closed = once(socket, "close").catch(() => "The server may reset the connection");
    socket.write("GET / HTTP/1.1\r\n");
    await service.request();
    await service.terminate();
    assertEquals(await service.ended(), { code: 0, lines: ["Listening", "Disconnected"] });
    await closed;
  });

  await t.step("the service never listens, and exits with 1, if its database cannot connect", async () => {
    await using service = await start(project, { [CONNECT]: 'throw new Error("Connection refused");' });
    const { code, lines } = await service.ended();
    assertEquals({ code, hasListened: lines.includes("Listening") }, { code: 1, hasListened: false });
    assertStringIncludes(lines.join("\n"), "Connection refused");
  });

  await t.step("the service disconnects, and exits with 1, if its port is taken", async () => {
    using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    await using service = await start(project, { "8000": `${taken.addr.port}` });
    const { code, lines } = await service.ended();
    assertEquals({ code, hasDisconnected: lines.includes("Disconnected") }, { code: 1, hasDisconnected: true });
    assertStringIncludes(lines.join("\n"), "in use");
  });

  await t.step("the service recovers from three failures of its database, and exits with 1 at the fourth", async () => {
    await using service = await start(project, {
      [CONNECT]: "",
      [QUERY]: 'if (this.wasUsed) throw new Error("Connection lost"); this.wasUsed = true; $&',
    });
    for (let n = 0; n < 4; n++) {
      assertEquals(await service.request(), "Found 42 rows");
      assertEquals(await service.request(), 503);
    }
    const { code, lines } = await service.ended();
    assertEquals(code, 1);
    assertEquals(lines.filter((line) => /^Answered 503: .*Connection lost/.test(line)).length, 4);
  });
}
