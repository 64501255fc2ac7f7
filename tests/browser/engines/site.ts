/**
 * Serves scripts to a browser, in pages that record what they print.
 * @module
 */

/** A script that collects in `printed` the console output of a page or a worker, and its uncaught errors. */
export const RECORDER = `
  globalThis.printed = [];
  for (const level of ["log", "info", "warn", "error"]) console[level] = (...parts) => printed.push(parts.join(" "));
  addEventListener("error", ({ message }) => printed.push("Uncaught " + message));
  addEventListener("unhandledrejection", ({ reason }) => printed.push("Uncaught " + reason));
`;

/** The scripts of a site by name. */
export type Scripts = Readonly<Record<string, string>>;

/** Answers `/NAME.js` with that script, `/NAME` with a page that runs it, and any other path with a plain page. */
export function respond(request: Request, scripts: Scripts): Response {
  const [, name = "", extension] = /^\/(\w*)(\.js)?/.exec(new URL(request.url).pathname)!;
  const script = scripts[name];
  if (script === undefined) return html("<h1>Elsewhere</h1>");
  if (extension !== undefined) return new Response(script, { headers: { "content-type": "text/javascript" } });
  return html(`<script>${RECORDER}</script><a href="/elsewhere">Away</a><main></main>
    <script type="module" src="/${name}.js"></script>`);
}

function html(body: string): Response {
  const text = `<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">${body}`;
  return new Response(text, { headers: { "content-type": "text/html" } });
}

/** A running server. Disposing of it does not wait for the connections that a browser keeps open. */
export interface Site extends Disposable {
  readonly origin: string;
}

export function serve(handler: Deno.ServeHandler<Deno.NetAddr>): Site {
  const abort = new AbortController();
  const { addr } = Deno.serve({ hostname: "127.0.0.1", port: 0, signal: abort.signal, onListen(): void {} }, handler);
  return { origin: `http://127.0.0.1:${addr.port}`, [Symbol.dispose]: () => abort.abort() };
}
