/**
 * The two small pages that a browser gets before it has access. Both keep the fragment of the URL, which names a view.
 * @module
 */

import { runtimeCrypto } from "../actor/spi.ts";
import { answer } from "./responses.ts";

const STYLE = `
:root { color-scheme: light dark; font: 0.9375rem/1.5 system-ui, sans-serif; }
form { display: grid; gap: 0.5rem; max-width: 22rem; margin: 20vh auto 0; padding: 0 1rem; }
h1 { margin: 0; font-size: 1.25rem; }
input, button { padding: 0.375rem 0.625rem; font: inherit; }
`;

// After a link on another site, a browser holds the cookie back. It does send it with the request of this script.
const SIGN_IN_SCRIPT = `
const enter = async (headers) => {
  const { ok } = await fetch("session.json", { headers });
  if (ok) location.reload();
  return ok;
};
const form = document.forms[0];
form.onsubmit = async (event) => {
  event.preventDefault();
  const isIn = await enter({ authorization: "Bearer " + form.token.value.trim() }).catch(() => false);
  if (!isIn) form.problem.value = "That is not the token of this observer.";
};
// Once only, in case the browser never sends the cookie with the page itself.
if (performance.getEntriesByType("navigation")[0]?.type !== "reload") enter({});
`;

const SIGN_IN_FORM = `<form><h1>Observer</h1><label for="token">Enter its token to see this page.</label>
<input id="token" type="password" autocomplete="current-password" required autofocus>
<button>Sign in</button><output name="problem"></output></form>`;

/** A form that exchanges the token for a cookie, without putting it into a URL. */
export function signInPage(headers: Readonly<Record<string, string>>): Promise<Response> {
  return page(401, { body: SIGN_IN_FORM, script: SIGN_IN_SCRIPT }, headers);
}

/** Redirects from within a page, so that the next request counts as same-origin even after a cross-site link. */
export function refreshed(segment: string, headers: Readonly<Record<string, string>>): Promise<Response> {
  const to = /^[\w.-]*$/.test(segment) ? segment : "";
  const body = `<noscript><meta http-equiv="refresh" content="0; url=./${to}"></noscript>`;
  return page(200, { body, script: `location.replace("./${to}" + location.hash);` }, headers);
}

async function page(
  status: number,
  { body, script }: { readonly body: string; readonly script: string },
  headers: Readonly<Record<string, string>>,
): Promise<Response> {
  const policy = `default-src 'none'; script-src ${await sourceOf(script)}; style-src ${await sourceOf(STYLE)}; ` +
    "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
  const text = `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width, initial-scale=1">` +
    `<title>Observer</title><link rel="icon" href="data:,"><style>${STYLE}</style>${body}<script>${script}</script>\n`;
  const type = "text/html; charset=utf-8";
  return answer(status, text, { "content-type": type, "content-security-policy": policy, ...headers });
}

/** How a content security policy allows exactly this text. */
async function sourceOf(text: string): Promise<string> {
  const hash = new Uint8Array(await runtimeCrypto().subtle.digest("SHA-256", new TextEncoder().encode(text)));
  return `'sha256-${hash.toBase64()}'`;
}
