// The two servers of examples/service/ get the same requests, and their clients and handlers must see the same.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { Program } from "../support/program.ts";

needs("net", "read", "run");

const ROUTES = ["--allow-all", "tests/examples/service_server_routes.ts"];

async function portOf(program: Program): Promise<number> {
  return Number((await program.until("port ")).split(" ")[1]);
}

/** Opens a connection, and sends all the requests without waiting for an answer. */
async function sendRaw(port: number, targets: string[], connection = "keep-alive"): Promise<Deno.Conn> {
  const socket = await Deno.connect({ hostname: "127.0.0.1", port });
  const requests = targets.map((target) =>
    `${target} HTTP/1.1\r\nHost: localhost\r\nConnection: ${connection}\r\n\r\n`
  );
  await socket.write(new TextEncoder().encode(requests.join("")));
  return socket;
}

function hasIpv6(): boolean {
  try {
    Deno.listen({ hostname: "::1", port: 0 }).close();
    return true;
  } catch {
    return false;
  }
}

for (const server of ["Deno.serve", "node:http"]) {
  Deno.test(`service/: the server on ${server} treats requests as the other one does`, async (t) => {
    await using program = new Program(...ROUTES, server);
    const port = await portOf(program);
    const url = `http://127.0.0.1:${port}`;

    async function answerTo(path: string, init?: RequestInit): Promise<object> {
      const response = await fetch(url + path, { redirect: "manual", ...init });
      return {
        status: response.status,
        length: response.headers.get("content-length"),
        caching: response.headers.get("cache-control"),
        cookies: response.headers.getSetCookie(),
        text: await response.text(),
      };
    }
    const empty = { status: 200, length: "0", caching: "no-store", cookies: [], text: "" };

    await t.step("a plain answer has its Content-Length and its headers", async () => {
      assertEquals(await answerTo("/?name=a", { method: "PUT", body: "é" }), {
        ...empty,
        length: "10",
        text: "PUT / a é",
      });
      assertEquals(await answerTo("/empty"), { ...empty, status: 204, length: null });
      assertEquals(await answerTo("/redirect"), { ...empty, status: 302 });
      assertEquals(await answerTo("/headers"), { ...empty, caching: "public", cookies: ["a=1", "b=2"] });
    });

    await t.step("a large stream arrives whole and in order", async () => {
      const text = Array.from({ length: 10 }, (_, n) => `${n}`.repeat(100_000)).join("");
      assertEquals(await answerTo("/large"), { ...empty, length: null, text });
    });

    await t.step("the known difference: the parser of node:http refuses unescaped UTF-8 in a URL", async () => {
      const socket = await sendRaw(port, ["GET /?name=Zoë"], "close");
      const expected = server === "node:http" ? "HTTP/1.1 400" : "GET / Zoë";
      assertStringIncludes(await new Response(socket.readable).text(), expected);
    });

    await t.step("a quiet stream gets its headers, and is cancelled when its client leaves", async () => {
      await (await fetch(`${url}/quiet?name=reader`)).body!.cancel();
      await program.until("cancelled reader");
    });

    await t.step("if a client leaves before the answer, request.signal aborts, and the body is cancelled", async () => {
      const socket = await sendRaw(port, ["GET /late?name=early"]);
      await program.until("arrived early");
      socket.close();
      await program.until("cancelled early");
    });

    await t.step("a HEAD of an endless route ends, and cancels the body", async () => {
      const socket = await sendRaw(port, ["HEAD /quiet?name=head"], "close");
      assertStringIncludes(await new Response(socket.readable).text(), "HTTP/1.1 200");
      await program.until("cancelled head");
    });

    await t.step("a stream that fails breaks its response, and is logged once", async () => {
      await assertRejects(() => answerTo("/failing"), TypeError);
      await answerTo("/empty");
      await program[Symbol.asyncDispose]();
      assertEquals((await program.ended()).stderr.match(/The source broke/g)?.length, 1);
    });
  });

  Deno.test(`service/: the server on ${server} runs a handler in the span of its request`, async () => {
    const env = { OTEL_DENO: "true", OTEL_EXPORTER_OTLP_PROTOCOL: "console", OTEL_DENO_CONSOLE: "ignore" };
    await using program = new Program({ env }, ...ROUTES, server);
    const url = `http://127.0.0.1:${await portOf(program)}/trace`;
    const traceId = "ab".repeat(16);
    const headers = { traceparent: `00-${traceId}-${"cd".repeat(8)}-01`, baggage: "tenant=east" };
    assertEquals(await (await fetch(url, { headers })).json(), { traceId, isRecording: true, tenant: "east" });
    const { traceId: ownId, ...own } = await (await fetch(url)).json();
    assertEquals({ ...own, isNew: ownId !== traceId }, { isRecording: true, isNew: true });
  });

  Deno.test(`service/: the server on ${server} accepts an IPv6 host in brackets`, async () => {
    if (!hasIpv6()) return;
    await using program = new Program(...ROUTES, server, "[::1]");
    assertEquals((await fetch(`http://[::1]:${await portOf(program)}/empty`)).status, 204);
  });
}

Deno.test("service/: the server on node:http cancels pipelined answers, and survives a cancel that throws", async () => {
  await using program = new Program(...ROUTES, "node:http");
  const port = await portOf(program);
  const socket = await sendRaw(port, ["HEAD /bad-cancel", "GET /bad-cancel", "GET /quiet?name=last"]);
  await program.until("arrived last");
  socket.close();
  await program.until("cancelled last");
  assertEquals((await fetch(`http://127.0.0.1:${port}/empty`)).status, 204);
});
