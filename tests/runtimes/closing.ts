// Servers of `node:http` that get SIGTERM while a proxy keeps one connection busy, and a slow client downloads.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { freePort } from "../../.tools/postgres/server.ts";
import { edited } from "../examples/edited.ts";
import { until } from "../support/patience.ts";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/** More than the buffers of the kernel hold, so the server still has most of it while the client does not read. */
const DOWNLOAD_BYTES = 30_000_000;

/** The manual's listener for busy connections. */
const LISTENER = blocks(await read("examples/guide/production/operation.md"), "ts ignore")
  .find((code) => code.startsWith('server.on("request"'))!.trim();

/** Matches that listener on one line or on several, also after the compiler has reformatted it. */
const ANY_LISTENER = /server\.on\("request", \(\{ socket \}[^]*?socket\.destroySoon\(\)(?:\)\);|;\s*\}\);\s*\}\);)/;

/** The handler of a server without a framework. */
const HANDLER = 'async ({ url }, response) => response.end(await bodyOf(url.split("/")[2], server))';

/** Turns the manual's shutdown into its form for Node.js. */
const FOR_NODE = {
  '{ delay } from "@std/async"': '{ setTimeout as delay } from "node:timers/promises"',
  "server.shutdown()": "server[Symbol.asyncDispose]()",
};

/** What the clients have seen of a shutdown. */
interface Closing {
  /** Whether the busy connection got a response to a request that it sent during the shutdown. */
  readonly isServedAgain: boolean;
  readonly isDownloadWhole: boolean;
}

const CLEAN: Closing = { isServedAgain: false, isDownloadWhole: true };

/** A reset ends a connection like a close. */
const asEnd = () => null;
const notYetListening = () => undefined;

/** A connection that is kept alive, and reads only when it is told to. */
class Connection implements Disposable {
  readonly #socket: Deno.Conn;

  constructor(socket: Deno.Conn) {
    this.#socket = socket;
  }

  async request(name: string): Promise<void> {
    await this.#socket.write(new TextEncoder().encode(`GET /test/${name} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`));
  }

  /** Whether the body "ok" arrives before the connection ends. */
  readOk(): Promise<boolean> {
    let text = "";
    return this.#readUntil((bytes) => /\r\nok(\r\n0\r\n\r\n)?$/.test(text += new TextDecoder().decode(bytes)));
  }

  /** Whether the download, which consists of zeros, arrives before the connection ends. */
  readDownload(): Promise<boolean> {
    let zeros = 0;
    return this.#readUntil((bytes) => {
      for (const byte of bytes) if (byte === 0) zeros++;
      return zeros === DOWNLOAD_BYTES;
    });
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }

  async #readUntil(isComplete: (bytes: Uint8Array) => boolean): Promise<boolean> {
    const buffer = new Uint8Array(65_536);
    while (true) {
      const length = await this.#socket.read(buffer).catch(asEnd);
      if (length === null) return false;
      if (isComplete(buffer.subarray(0, length))) return true;
    }
  }
}

async function connect(port: number): Promise<Connection> {
  return new Connection(await until(() => Deno.connect({ port }).catch(notYetListening), "The server listens"));
}

/** Runs a program that serves `bodyOf(name, server)` at `/test/:name`, and stops it. It must end by itself. */
async function close(project: Project, file: string, code: string): Promise<Closing> {
  await project.write({
    [file]: `import { bodyOf } from "./closing_bodies.js";\n${code}`,
    [file.replace(/[^/]+$/, "closing_bodies.js")]: await read("tests/runtimes/closing_bodies.js"),
  });
  await using server = project.serve(`(set +e; node ${file} & echo $! >pid; wait $!; echo "Exit code $?")`);
  const port = Number(project.env["PORT"]);
  let closing: Closing;
  {
    using busy = await connect(port);
    using slow = await connect(port);
    await busy.request("small");
    await slow.request(`${DOWNLOAD_BYTES}`);
    await until(() => server.output().match(/has arrived/g)?.length === 2, "Both requests have arrived");
    await project.sh("kill -s TERM $(cat pid)");
    assert(await busy.readOk(), `The open request has no response:\n${server.output()}`);
    const isServedAgain = await busy.request("again").then(() => busy.readOk(), () => false);
    closing = { isServedAgain, isDownloadWhole: await slow.readDownload() };
  }
  const [, exitCode] = await until(() => /Exit code (\d+)/.exec(server.output()), "The server has ended");
  assert(["0", "143"].includes(exitCode!), server.output());
  return closing;
}

/** `code` listens on the project's `PORT`, and answers `/test/:name` with `bodyOf(name, server)`. */
export async function assertClosesCleanly(project: Project, file: string, code: string): Promise<void> {
  assertEquals(await close(project, file, code), CLEAN);
}

/** Checks that a program closes cleanly, and only thanks to the manual's listener. */
export async function assertClosesByListener(project: Project, file: string, code: string): Promise<void> {
  assertMatch(code, ANY_LISTENER);
  await assertClosesCleanly(project, file, code);
  assertEquals((await close(project, file, code.replace(ANY_LISTENER, ""))).isServedAgain, true);
}

/** Tries the manual's listener of SIGTERM and the server of `examples/service`, in a project that has the examples. */
export async function testClosing(t: Deno.TestContext, project: Project): Promise<void> {
  project.env["PORT"] = `${freePort()}`;
  const onSigterm = blocks(await read("examples/guide/production/operation.md"), "ts ignore")
    .find((code) => code.includes("SIGTERM"))!;
  const plain = `import { createServer } from "node:http";
    import { ActorSystem } from "@cinema/cinema";
    const system = new ActorSystem();
    const server = createServer(${HANDLER});
    ${LISTENER}
    server.listen(process.env.PORT, "127.0.0.1");
    ${edited(onSigterm, FOR_NODE)}`;
  await t.step("the listener closes a busy connection", () => assertClosesByListener(project, "plain.js", plain));
  await t.step("closeIdleConnections() in its place cuts the download off", async () => {
    const code = edited(plain, { "socket.destroySoon()": "server.closeIdleConnections()" });
    assertEquals((await close(project, "plain.js", code)).isDownloadWhole, false);
  });
  await t.step("server.close() cuts off a download that was ended before, unless it is a stream", async () => {
    /** `send` answers the download with `bytes` immediately. */
    async function isWholeWith(send: string): Promise<boolean> {
      const early = `async ({ url }, response) => {
        if (!url.endsWith("/${DOWNLOAD_BYTES}")) return response.end(await bodyOf(url.split("/")[2], server));
        const bytes = await bodyOf("${DOWNLOAD_BYTES}", { listening: false });
        ${send};
      }`;
      const code = `import { Readable } from "node:stream";\n${edited(plain, { [HANDLER]: early })}`;
      return (await close(project, "plain.js", code)).isDownloadWhole;
    }
    const asStream = "Readable.from(Array(300).fill(bytes.subarray(0, bytes.length / 300))).pipe(response)";
    assertEquals(
      { ended: await isWholeWith("response.end(bytes)"), streamed: await isWholeWith(asStream) },
      { ended: false, streamed: true },
    );
  });
  await t.step("the server of examples/service notices clients that leave a refused upload or a poll", async () => {
    await project.write({ "leaving.js": await read("tests/runtimes/service_server_program.js") });
    assertEquals(await project.run("--expose-gc leaving.js"), "aborted");
  });
  await t.step("the server of examples/service closes like the manual's", async () => {
    const code = `import { serve } from "./examples/service/node_server.ts";
      const options = { hostname: "127.0.0.1", port: Number(process.env.PORT), onListen() {} };
      const server = serve(options, async ({ url }) => new Response(await bodyOf(url.split("/").at(-1), server)));
      process.once("SIGTERM", () => server[Symbol.asyncDispose]().then(() => process.exit()));`;
    assertEquals(await close(project, "service.js", code), CLEAN);
  });
}
