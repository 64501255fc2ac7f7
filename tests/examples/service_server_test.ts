// The HTTP and WebSocket server of examples/service/, in a process of its own.

import { fileURLToPath } from "node:url";
import { connect } from "@cinema/cinema/client";
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { readText, ROOT } from "../../.tools/lint/source_tree.ts";
import { inFolder } from "../support/folder.ts";
import { needs } from "../support/permissions.ts";
import { Program } from "../support/program.ts";
import { openRawSocket } from "./raw_socket.ts";
import type { Untyped } from "./recipes.ts";

needs("net", "read", "run", "write");

const BALANCE_EVENTS = `/live/wallet/ada?${new URLSearchParams({ live: '{"type":"balance"}' })}`;

/** The service, which also prints its resident memory for each line of input. */
const PROGRAM = `process.stdin.on("data", () => console.log("rss " + Deno.memoryUsage().rss));
  await import(${JSON.stringify(new URL("examples/service/main.ts", ROOT))});`;

/** Starts the service with the flags of its Dockerfile, and with access to an SQLite file in place of PostgreSQL. */
async function start(cwd: string): Promise<Program> {
  const command: string[] = JSON.parse(/^CMD (.*)/m.exec(await readText("examples/service/Dockerfile"))![1]!);
  await Deno.writeTextFile(`${cwd}/probed.js`, PROGRAM);
  return new Program(
    { cwd, env: { HOST: "127.0.0.1", PORT: "0", DATABASE_URL: "data/wallets.db" } },
    `--config=${fileURLToPath(new URL("deno.json", ROOT))}`,
    // Only the image has installed the packages beforehand.
    ...command.slice(1, -1).filter((flag) => flag !== "--cached-only"),
    "--allow-read=data",
    "--allow-write=data",
    "probed.js",
  );
}

async function residentBytes(service: Program): Promise<number> {
  await service.type("");
  return Number((await service.until("rss ")).split(" ")[1]);
}

/** Sends 200 MB as the fragments of a text message that never ends. */
async function sendFragments(socket: Deno.Conn): Promise<void> {
  const writer = socket.writable.getWriter();
  const fragment = new Uint8Array(8 + 32_768).fill(0x20);
  for (let n = 0; n < 6_400; n++) {
    const opcode = n === 0 ? 1 : 0;
    fragment.set([opcode, 0xfe, 0x80, 0, 0, 0, 0, 0]); // 32,768 bytes, with a mask of zeros
    await writer.write(fragment);
  }
}

Deno.test("service/: the server is safe behind a proxy and with any client", (t) =>
  inFolder(async (cwd) => {
    await using service = await start(cwd);
    const { url } = JSON.parse(await service.until('"listening"'));
    await (await fetch(`${url}/wallets/ada`, { method: "PUT" })).text();

    await t.step("every route forbids caching, and an event stream keeps its own header", async () => {
      const paths = ["/", "/health", "/wallets/ada", "/wallets/eve", "/transfers/a", "/owner/", "/ops/", "/live/a/b"];
      for (const path of [...paths, BALANCE_EVENTS]) {
        const { headers, body } = await fetch(url + path);
        await body?.cancel();
        assertEquals(
          headers.get("cache-control"),
          path === BALANCE_EVENTS ? "no-store, no-transform" : "no-store",
          path,
        );
      }
    });

    await t.step("it accepts large cookies, and keeps an idle connection for over an hour", async () => {
      const headers = { cookie: "a".repeat(30_000), connection: "keep-alive" };
      const response = await fetch(`${url}/health`, { headers });
      assertEquals(response.status, 204);
      assertGreater(Number(response.headers.get("keep-alive")?.split("=")[1]), 3_600);
    });

    await t.step("an odd request gets an answer, and its path is never taken for a host", async () => {
      const statusOf = async (target: string, host = "localhost") => {
        const socket = await Deno.connect({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
        await socket.write(
          new TextEncoder().encode(`${target} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`),
        );
        return Number((await new Response(socket.readable).text()).split(" ")[1]);
      };
      await statusOf("PUT //x/wallets/eve");
      await statusOf("PUT /", "x/wallets/eve?");
      assertEquals({
        eve: await statusOf("GET /wallets/eve"),
        trace: await statusOf("TRACE /wallets/ada"),
        emptyHost: await statusOf("GET /health", ""),
        invalidHost: await statusOf("GET /health", "a b"),
      }, { eve: 404, trace: 405, emptyHost: 204, invalidHost: 400 });
    });

    await t.step("200 MB of fragments without a login grow it by less than 50 MB", async () => {
      const before = await residentBytes(service);
      using socket = await openRawSocket(`${url}/live`);
      await sendFragments(socket).catch(() => "The server has closed the connection");
      assertLess(await residentBytes(service) - before, 50e6);
    });

    await t.step("it drops a client that ignores a close sooner than the 30 s of ws", async () => {
      using socket = await openRawSocket(`${url}/live`);
      await socket.write(Uint8Array.of(0x81, 0x80, 0, 0, 0, 0)); // an empty message in place of the login
      const startMs = performance.now();
      await Array.fromAsync(socket.readable);
      assertLess(performance.now() - startMs, 29_000);
    });

    await t.step("the typed client follows a balance", async () => {
      using stack = new DisposableStack();
      const client: Untyped = stack.adopt(connect(`${url}/live`, () => ""), (client) => client.close());
      const balances = client.at("wallet", "ada").live({ type: "balance" }).getReader();
      assertEquals((await balances.read()).value, 0);
      await (await fetch(`${url}/wallets/ada/deposits/gift`, { method: "PUT", body: '{"cents":5}' })).text();
      assertEquals((await balances.read()).value, 5);
    });
  }));

Deno.test("service/: a quiet stream gets its headers, and request.signal aborts when its client leaves", async () => {
  const program = `import { serve } from ${JSON.stringify(new URL("examples/service/node_server.ts", ROOT))};
    serve({ hostname: "127.0.0.1", port: 0, onListen: ({ port }) => console.log("port " + port) }, ({ signal }) => {
      signal.addEventListener("abort", () => console.log("aborted"));
      return new Response(new ReadableStream());
    });`;
  await using server = new Program("--allow-all", `data:application/javascript,${encodeURIComponent(program)}`);
  const port = (await server.until("port ")).split(" ")[1];
  const { body } = await fetch(`http://127.0.0.1:${port}`);
  await body!.cancel();
  await server.until("aborted");
});
