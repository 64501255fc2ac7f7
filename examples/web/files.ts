/**
 * Serves the page and the client from their sources, so that the demo needs no build. A real program uses a bundler.
 *
 * @module
 */

import { stripTypeScriptTypes } from "node:module";

const FOLDERS = {
  page: new URL("page/", import.meta.url),
  client: new URL(".", import.meta.resolve("@cinema/cinema/client")),
  // The client shares a few files of these folders with the server.
  values: new URL("../../values/", import.meta.resolve("@cinema/cinema/client")),
  "base/options": new URL("../../base/options/", import.meta.resolve("@cinema/cinema/client")),
};
const TYPES = { html: "text/html; charset=utf-8", css: "text/css", ts: "text/javascript" };

const asMissing = (): undefined => undefined;

export async function serveFile(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  const path = pathname === "/" ? "/page/index.html" : pathname;
  const match = /^\/(page|client|values|base\/options)\/(\w+\.(html|css|ts))$/.exec(path);
  const [, folder, name, type] = (match ?? []) as [string?, "page"?, string?, (keyof typeof TYPES)?];
  const text = folder && await Deno.readTextFile(new URL(name!, FOLDERS[folder])).catch(asMissing);
  if (text === undefined) return new Response("Not found", { status: 404 });
  return new Response(type === "ts" ? stripTypeScriptTypes(text) : text, { headers: { "content-type": TYPES[type!] } });
}
