/**
 * Puts a library behind the HTTP server of its runtime, with the routes of Restate: `POST /kind/key/method`.
 *
 * @module
 */

import process from "node:process";
import { type Call, type Operations, WORKLOADS } from "./workloads.ts";

/** Where the system that is measured answers, on the loopback interface. */
export const PORT = 25_000;

/** Serves until the process gets SIGTERM. `local/run` runs a whole workload here, without HTTP. */
export async function serve(operations: Partial<Operations>): Promise<void> {
  const call: Call = (operation, key, body) =>
    operation === "local/run"
      ? WORKLOADS[body as keyof typeof WORKLOADS](call, key)
      : operations[operation]!(key, body as never);
  const answer = async (url: string, body: string): Promise<{ status: number; text: string }> => {
    const [kind, key, method] = url.split("/").slice(-3);
    try {
      const result = await call(`${kind}/${method}` as keyof Operations, key!, JSON.parse(body));
      return { status: 200, text: JSON.stringify(result) };
    } catch (error) {
      return { status: 500, text: String(error) };
    }
  };
  const stopped = new Promise((resolve) => process.once("SIGTERM", resolve));

  if (process.versions["deno"] !== undefined) {
    const server = Deno.serve({ hostname: "127.0.0.1", port: PORT, onListen() {} }, async (request) => {
      const { status, text } = await answer(request.url, await request.text());
      return new Response(text, { status });
    });
    await stopped;
    return await server.shutdown();
  }
  const { createServer } = await import("node:http");
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    let body = "";
    request.on("data", (chunk) => body += chunk).on("end", async () => {
      const { status, text } = await answer(request.url!, body);
      response.statusCode = status;
      response.end(text);
    });
  }).listen(PORT, "127.0.0.1");
  await stopped;
  server.close().closeAllConnections();
}
