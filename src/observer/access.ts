/**
 * Access control. With a token, requests must present it. Without one, only local requests for metrics are allowed.
 * @module
 */

import { runtimeCrypto } from "../actor/spi.ts";
import { isLoopbackAddress, isLoopbackName } from "./loopback.ts";
import { TOKEN_CHARS_MAX, TOKEN_CHARS_MIN } from "./limits.ts";
import { json, redirect, text } from "./responses.ts";
import { isMountPoint, PAGE, type Route, wantsPage } from "./routes.ts";
import { refreshed, signInPage } from "./sign_in.ts";

/** The part of `Deno.serve`'s connection info that the observer uses. */
export interface ObserverRequestInfo {
  /** Where the connection comes from. */
  readonly remoteAddr?: { readonly transport?: string; readonly hostname?: string };
}

/** Headers that reveal a proxy. Behind a proxy, the remote address does not identify the client. */
const PROXY_HEADER = /^(?:forwarded|via|x-forward.*|x-real-ip|cf-connecting-ip|(?:.+-)?client-ip|x-envoy-.+)$/;

/** Authorizes requests to the observer. */
export class Access {
  readonly #token: string | undefined;
  #cookie: Promise<string> | undefined;

  /**
   * Requires `token` from every client, if it is set.
   *
   * @throws {RangeError} If the token is too short or too long.
   * @throws {TypeError} If the token is not valid in an HTTP header.
   */
  constructor(token: string | undefined) {
    if (token !== undefined) checkToken(token);
    this.#token = token;
  }

  /** Returns an error response or a login redirect, or `undefined` if the request may proceed. */
  async refusal(request: Request, route: Route, info: ObserverRequestInfo | undefined): Promise<Response | undefined> {
    if (isCrossSite(request, route)) return text(403, "Refused: cross-site requests are not allowed");
    if (this.#token === undefined) {
      // A proxy can make any request look local, so keys and errors always need the token.
      if (route.segment === "metrics") return nonLocalRefusal(request, route, info);
      return text(403, "Refused: without a token, only the metrics are served: set a token, or use serveObserver()");
    }
    const bearer = /^bearer +(.+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
    const isAllowed = await (bearer === undefined ? this.#hasCookie(request) : isSame(bearer, this.#token));
    // Query parsing turns "+" into a space. Tokens contain no spaces, so undo that.
    const shown = route.url.searchParams.get("token")?.replaceAll(" ", "+");
    if (bearer === undefined && shown !== undefined && !isChange(request)) {
      return await (await isSame(shown, this.#token) ? this.#login(request, route) : unauthorized(request, route));
    }
    if (!isAllowed) return await unauthorized(request, route);
    return route.segment === "session.json" ? json("{}", 200, await this.#cookieHeaders(request, route)) : undefined;
  }

  /** Exchanges the token in the URL for a cookie, because URLs leak easily. */
  async #login(request: Request, route: Route): Promise<Response> {
    const { segment } = route;
    const headers = await this.#cookieHeaders(request, route);
    // After a link from another site, a browser would not send the cookie with an HTTP redirect, so let a page do it.
    // Over plain HTTP browsers omit `Sec-Fetch-Site`, so treat any request for HTML as cross-site.
    const unsaid = wantsPage(request) ? "cross-site" : "none";
    const site = request.headers.get("sec-fetch-site") ?? unsaid;
    return site === "cross-site" || site === "same-site" ? refreshed(segment, headers) : redirect(segment, headers);
  }

  /** The cookie names no `Path`, so it gets the directory that the browser sees, even if a proxy rewrites the path. */
  async #cookieHeaders(request: Request, { url }: Route): Promise<Record<string, string>> {
    const cookie = await (this.#cookie ??= cookieOf(this.#token!));
    const isSecure = url.protocol === "https:" || /^https\b/i.test(request.headers.get("x-forwarded-proto") ?? "");
    return { "set-cookie": `${cookie}; HttpOnly; SameSite=Strict${isSecure ? "; Secure" : ""}` };
  }

  async #hasCookie(request: Request): Promise<boolean> {
    const expected = await (this.#cookie ??= cookieOf(this.#token!));
    const name = expected.slice(0, expected.indexOf("=") + 1);
    const cookies = (request.headers.get("cookie") ?? "").split(";").map((cookie) => cookie.trim());
    // Another page of the same host may have set one of this name, too, and browsers send both.
    for (const cookie of cookies.filter((cookie) => cookie.startsWith(name)).slice(0, 4)) {
      if (await isSame(cookie, expected)) return true;
    }
    return false;
  }
}

function checkToken(token: string): void {
  if (token.length < TOKEN_CHARS_MIN || token.length > TOKEN_CHARS_MAX) {
    const range = `its length must be ${TOKEN_CHARS_MIN} to ${TOKEN_CHARS_MAX}`;
    throw new RangeError(`Cannot use a token of ${token.length} characters: ${range}`);
  }
  if (/^[!-~]+$/.test(token)) return;
  throw new TypeError(
    "A token must consist of printable ASCII characters without spaces, because it is sent in a header",
  );
}

/**
 * Whether another site's page made the request through the user's browser. Following a link is allowed, because the
 * other site cannot read the response, and a link changes nothing.
 */
function isCrossSite(request: Request, { url }: Route): boolean {
  const { headers } = request;
  const site = headers.get("sec-fetch-site");
  if (isChange(request)) {
    if (site !== null) return site !== "same-origin";
    // Over plain HTTP a browser names only the origin. It sends the cookie for any port of this host.
    const origin = headers.get("origin");
    return origin !== null && URL.parse(origin)?.host !== (headers.get("host") ?? url.host);
  }
  if (site === null || site === "none" || site === "same-origin") return false;
  return headers.get("sec-fetch-mode") !== "navigate" || headers.get("sec-fetch-dest") !== "document";
}

function isChange({ method }: Request): boolean {
  return method !== "GET" && method !== "HEAD";
}

function nonLocalRefusal(
  request: Request,
  { url }: Route,
  info: ObserverRequestInfo | undefined,
): Response | undefined {
  const from = info?.remoteAddr;
  if (from === undefined) {
    const how = "pass the second argument of the handler, as in (request, info) => page(request, info)";
    return text(403, `Refused: the client's address is unknown: ${how}, or set a token`);
  }
  const isProxied = [...request.headers.keys()].some((name) => PROXY_HEADER.test(name));
  if (isProxied || from.hostname === undefined || !isLoopbackAddress(from.hostname)) {
    return text(403, "Refused: without a token, only direct requests from this machine are allowed");
  }
  // Check the host name too, because another site's name may resolve to this machine (DNS rebinding).
  const host = request.headers.get("host");
  if (isLoopbackName(url.hostname) && (host === null || isLoopbackName(nameOf(host)))) return undefined;
  return text(403, "Refused: without a token, the Host must be localhost or a loopback address");
}

/** The name in a `Host` header, without its port. */
function nameOf(host: string): string {
  return host.replace(/:\d*$/, "");
}

function unauthorized(request: Request, { segment }: Route): Response | Promise<Response> {
  const headers = { "www-authenticate": 'Bearer realm="observer"' };
  if (wantsPage(request)) {
    if (segment === "" || segment === PAGE) return signInPage(headers);
    // The form works only below the mount point, and so may the browser's cookie.
    if (isMountPoint(segment)) return redirect(`${segment}/${PAGE}`);
  }
  return text(
    401,
    "Refused: open the page with ?token=... once, or send the header Authorization: Bearer ...",
    headers,
  );
}

/** Derives a cookie that does not reveal the token. Cookies are shared across ports, so the name is per token too. */
async function cookieOf(token: string): Promise<string> {
  const name = (await hash(`name of the cookie for ${token}`)).slice(0, 4).toHex();
  return `cinema_observer_${name}=${(await hash(`value of the cookie for ${token}`)).toHex()}`;
}

/** Compares two strings without leaking through timing how much of them matches. */
async function isSame(shown: string, expected: string): Promise<boolean> {
  if (shown.length > TOKEN_CHARS_MAX) return false;
  const [a, b] = await Promise.all([hash(shown), hash(expected)]);
  return a.reduce((difference, byte, i) => difference | (byte ^ b[i]!), 0) === 0;
}

async function hash(text: string): Promise<Uint8Array> {
  return new Uint8Array(await runtimeCrypto().subtle.digest("SHA-256", new TextEncoder().encode(text)));
}
