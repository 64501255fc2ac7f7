/**
 * One replica of the editor: `deno task start [port] [file or postgres:// URL]`.
 *
 * @module
 */

import process from "node:process";
import { Entities } from "@cinema/cinema/durable";
import { Document, Documents } from "./documents.ts";
import { serveSocket } from "./socket.ts";

const [port = "8000", store = "data/editor.db"] = Deno.args;
const html = await Deno.readTextFile(new URL("index.html", import.meta.url));
const script = await Deno.readTextFile(new URL("dist/page.js", import.meta.url));

const entities = await Entities.open(store);
const stopSignal = new Promise((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve));
entities.host(Documents, () => new Document({ rows: 0 }));

const onListen = () => console.log(`Open http://localhost:${port}/`);
const server = Deno.serve({ hostname: "127.0.0.1", port: Number(port), onListen }, (request) => {
  const { pathname, host } = new URL(request.url);
  if (pathname === "/") return new Response(html, { headers: { "content-type": "text/html" } });
  if (pathname === "/page.js") return new Response(script, { headers: { "content-type": "text/javascript" } });
  const key = /^\/documents\/([\w-]{1,100})$/.exec(pathname)?.[1];
  if (key === undefined || !request.headers.has("upgrade")) return new Response("Not found", { status: 404 });
  // A real program also checks here who the user is, and whether they may edit this document.
  const origin = URL.parse(request.headers.get("origin") ?? request.url); // behind a proxy, its scheme may differ
  if (origin?.host !== host) return new Response("Forbidden", { status: 403 });
  const { socket, response } = Deno.upgradeWebSocket(request);
  serveSocket(entities, key, socket);
  return response;
});

await stopSignal;
await Promise.race([server.shutdown(), new Promise((resolve) => setTimeout(resolve, 2_000))]);
await entities.close(); // hands the documents over to the other replicas
process.exit();
