// Serves the same routes with either server of examples/service/, and prints what they see. The arguments are the
// server, "node:http" or "Deno.serve", and the host.

import { propagation, trace } from "@opentelemetry/api";
import { serveWithoutWebSockets } from "../../examples/service/deno_server.ts";
import { serve } from "../../examples/service/node_server.ts";

const [server, hostname = "127.0.0.1"] = Deno.args;

function quietStream(name: string): Response {
  return new Response(new ReadableStream({ cancel: () => console.log(`cancelled ${name}`) }));
}

function streamOf(texts: Iterable<string> | AsyncIterable<string>): Response {
  return new Response(ReadableStream.from(texts).pipeThrough(new TextEncoderStream()));
}

async function* failing(): AsyncGenerator<string> {
  yield "part";
  await new Promise((resolve) => setTimeout(resolve));
  throw new Error("The source broke");
}

async function handle(request: Request): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  const name = searchParams.get("name") ?? "";
  console.log(`arrived ${name}`);
  switch (pathname) {
    case "/empty":
      return new Response(null, { status: 204 });
    case "/redirect":
      return Response.redirect("http://localhost/");
    case "/headers":
      return new Response("", { headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"], ["cache-control", "public"]] });
    case "/large":
      return streamOf(Array.from({ length: 10 }, (_, n) => `${n}`.repeat(100_000)));
    case "/failing":
      return streamOf(failing());
    case "/quiet":
      return quietStream(name);
    case "/late":
      await new Promise((resolve) => request.signal.addEventListener("abort", resolve));
      return quietStream(name);
    case "/bad-cancel":
      return new Response(new ReadableStream({ cancel: () => Promise.reject(new Error("The cancel broke")) }));
    case "/trace":
      return Response.json({
        traceId: trace.getActiveSpan()?.spanContext().traceId,
        isRecording: trace.getActiveSpan()?.isRecording(),
        tenant: propagation.getActiveBaggage()?.getEntry("tenant")?.value,
      });
    default:
      return new Response(`${request.method} ${pathname} ${name} ${await request.text()}`);
  }
}

const listen = server === "Deno.serve" ? serveWithoutWebSockets : serve;
listen({ hostname, port: 0, onListen: ({ port }) => console.log(`port ${port}`) }, handle);
