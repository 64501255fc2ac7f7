import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import { Access, type ObserverRequestInfo } from "../../../src/observer/access.ts";
import { routeOf } from "../../../src/observer/routes.ts";
import { test } from "../../support/pure.ts";

const TOKEN = "0123456789abcdef";
const HERE: ObserverRequestInfo = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1" } };

interface Asked {
  readonly url?: string;
  readonly headers?: Record<string, string>;
  readonly info?: ObserverRequestInfo | undefined;
}

/** What a request gets instead of what it asks for; undefined where it may look. */
function ask(
  access: Access,
  { url = "http://localhost/", headers = {}, ...rest }: Asked,
): Promise<Response | undefined> {
  const request = new Request(url, { headers });
  return access.refusal(request, routeOf(request)!, "info" in rest ? rest.info : HERE);
}

/** The status of that; 0 where it may look. */
async function status(access: Access, asked: Asked): Promise<number> {
  const response = await ask(access, asked);
  return response === undefined ? 0 : response.status;
}

const from = (hostname: string): Asked => ({ info: { remoteAddr: { hostname } } });

const METRICS = "http://localhost/metrics";

test("without a token, Access refuses all but the metrics, also to a request that looks local", async () => {
  for (const path of ["", "state", "events", "history", "troubles.json", "metrics/state", "state?metrics"]) {
    const response = await ask(new Access(undefined), { url: `http://localhost/${path}` });
    assertEquals(response?.status, 403, path);
    assertMatch(await response!.text(), /set a token/);
  }
});

test("without a token, Access allows loopback requests for the metrics under any loopback host name", async () => {
  const access = new Access(undefined);
  for (const host of ["localhost", "localhost:8000", "127.0.0.1:8000", "[::1]:8000"]) {
    assertEquals(await status(access, { url: `http://${host}/metrics`, headers: { host } }), 0, host);
  }
  for (const hostname of ["127.0.0.1", "::1", "::ffff:127.0.0.1"]) {
    assertEquals(await status(access, { url: METRICS, ...from(hostname) }), 0);
  }
});

test("without a token, Access refuses other machines, and requests with no remote address", async () => {
  const access = new Access(undefined);
  for (const hostname of ["10.0.0.1", "0.0.0.0", "::ffff:10.0.0.1", "192.168.1.2", "localhost"]) {
    assertEquals(await status(access, { url: METRICS, ...from(hostname) }), 403, hostname);
  }
  for (const info of [undefined, {}, { remoteAddr: { transport: "unix" } }]) {
    assertEquals(await status(access, { url: METRICS, info }), 403);
  }
  assertMatch(
    await (await ask(access, { url: METRICS, info: undefined }))!.text(),
    /\(request, info\) => page\(request, info\)/,
  );
});

test("without a token, Access refuses requests with a foreign Host, as after DNS rebinding", async () => {
  const access = new Access(undefined);
  for (const host of ["evil.example", "evil.example:8000", "localhost.evil.example", "127.0.0.1.evil.example"]) {
    assertEquals(await status(access, { url: `http://${host}/metrics` }), 403, host);
    assertEquals(await status(access, { url: METRICS, headers: { host } }), 403, host);
  }
});

test("without a token, Access refuses requests with proxy headers", async () => {
  const access = new Access(undefined);
  const standard = [
    "X-Forwarded-For",
    "X-Forwarded-Host",
    "X-Forwarded-Proto",
    "Forwarded",
    "Via",
    "X-Real-IP",
    "X-Forward-For",
  ];
  const vendors = [
    "CF-Connecting-IP",
    "True-Client-IP",
    "Fly-Client-IP",
    "X-Cluster-Client-IP",
    "X-Envoy-Original-Path",
  ];
  for (const name of [...standard, ...vendors]) {
    assertEquals(await status(access, { url: METRICS, headers: { [name]: "127.0.0.1" } }), 403, name);
  }
  for (const name of ["X-Request-Id", "Viable", "X-Not-Forwarded-For"]) {
    assertEquals(await status(access, { url: METRICS, headers: { [name]: "127.0.0.1" } }), 0, name);
  }
});

test("Access refuses cross-site frames and subresources but allows navigation", async () => {
  const document = { "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" };
  const frame = { "sec-fetch-mode": "navigate", "sec-fetch-dest": "iframe" };
  const script = { "sec-fetch-mode": "no-cors", "sec-fetch-dest": "script" };
  const bearer = { authorization: `Bearer ${TOKEN}` };
  for (const [access, known] of [[new Access(undefined), {}], [new Access(TOKEN), bearer]] as const) {
    for (const site of ["cross-site", "same-site", "odd"]) {
      const how = (more: Record<string, string>) => ({
        url: METRICS,
        headers: { ...known, ...more, "sec-fetch-site": site },
      });
      for (const more of [{}, frame, script]) assertEquals(await status(access, how(more)), 403, site);
      assertEquals(await status(access, how(document)), 0, site);
    }
    for (const site of ["none", "same-origin"]) {
      assertEquals(await status(access, { url: METRICS, headers: { ...known, "sec-fetch-site": site } }), 0, site);
    }
  }
});

test("Access allows a valid bearer token from any address", async () => {
  const access = new Access(TOKEN);
  for (const authorization of [`Bearer ${TOKEN}`, `bearer ${TOKEN}`, `Bearer  ${TOKEN}`]) {
    const url = "https://example.com/admin/state";
    assertEquals(await status(access, { url, headers: { authorization }, info: undefined }), 0);
  }
});

test("Access answers a missing or wrong token with 401, even on loopback, without leaking it", async () => {
  const access = new Access(TOKEN);
  const wrong = [
    {},
    { authorization: TOKEN },
    { authorization: "Bearer" },
    { authorization: `Basic ${btoa(`:${TOKEN}`)}` },
    ...["", TOKEN.slice(1), TOKEN.toUpperCase(), `${TOKEN}0`, "0".repeat(16), "x".repeat(100_000)].map((token) => ({
      authorization: `Bearer ${token}`,
    })),
    { cookie: `token=${TOKEN}` },
  ];
  for (const headers of wrong) {
    const response = await ask(access, { headers });
    assertEquals([response?.status, response?.headers.get("www-authenticate")], [401, 'Bearer realm="observer"']);
    assert(!(await response!.text()).includes(TOKEN));
  }
  for (const query of ["token=", "token", `token=${TOKEN}0`, `Token=${TOKEN}`, `token=wrong&token=${TOKEN}`]) {
    assertEquals(await status(access, { url: `http://localhost/?${query}` }), 401, query);
  }
});

test(
  "Access refuses each of 1,000 similar wrong tokens",
  async () => {
    const access = new Access(TOKEN);
    for (let n = 0; n < 1_000; n++) {
      assertEquals(await status(access, { headers: { authorization: `Bearer ${TOKEN.slice(4)}${1_000 + n}` } }), 401);
    }
  },
);

/** The name and value of the cookie that a response sets, and what else it says. */
function cookieOf(response: Response): [string, string] {
  const all = response.headers.get("set-cookie")!;
  return [all.slice(0, all.indexOf(";")), all.slice(all.indexOf(";") + 2)];
}

test("Access exchanges a token in the URL for a cookie scoped to the page", async () => {
  const access = new Access(TOKEN);
  const response = await ask(access, { url: `http://localhost:8000/admin/observer/?token=${TOKEN}`, info: undefined });
  assertEquals([response?.status, response?.headers.get("location")], [303, "./"]);
  const [cookie, attributes] = cookieOf(response!);
  assertEquals(attributes, "HttpOnly; SameSite=Strict");
  assert(!cookie.includes(TOKEN));
  for (const header of [cookie, `a=b; ${cookie}; c=d`, `a=b;${cookie}`]) {
    assertEquals(await status(access, { headers: { cookie: header }, info: undefined }), 0);
  }
  const [name] = cookie.split("=");
  // Another page of the same host may have left one of the same name.
  assertEquals(await status(access, { headers: { cookie: `${name}=stale; ${cookie}` } }), 0);
  for (const wrong of [`${cookie}0`, cookie.slice(0, -1), `x${cookie}`, `${name}=`, `${name}=${TOKEN}`, ";;;", "="]) {
    assertEquals(await status(access, { headers: { cookie: wrong } }), 401, wrong);
  }
  assertEquals(await status(new Access(`${TOKEN}0`), { headers: { cookie } }), 401);
});

test("Access marks its cookie Secure for HTTPS, including behind a proxy", async () => {
  const access = new Access(TOKEN);
  const attributesOf = async (asked: Asked) => cookieOf((await ask(access, asked))!)[1];
  const secure = "HttpOnly; SameSite=Strict; Secure";
  assertEquals(await attributesOf({ url: `https://example.com/?token=${TOKEN}` }), secure);
  for (const proto of ["https", "https, http", "HTTPS"]) {
    const headers = { "x-forwarded-proto": proto };
    assertEquals(await attributesOf({ url: `http://example.com/?token=${TOKEN}`, headers }), secure, proto);
  }
});

test("Access allows neither an open redirect nor cookie injection through the path", async () => {
  const access = new Access(TOKEN);
  const leads = async (path: string) => {
    const response = await ask(access, { url: `http://localhost${path}?token=${TOKEN}` });
    return [response?.headers.get("location"), cookieOf(response!)[1].split(";")[0]];
  };
  assertEquals(await leads("/state"), ["./state", "HttpOnly"]);
  assertEquals(await leads("/a/observer"), ["./observer", "HttpOnly"]);
  assertEquals(await leads("//evil.example"), ["./evil.example", "HttpOnly"]);
  assertEquals(await leads("/javascript:alert(1)"), ["./javascript:alert(1)", "HttpOnly"]);
  assertEquals(await leads("/a;Domain=evil.example/"), ["./", "HttpOnly"]);
});

test(
  "Access uses a meta refresh after a cross-site link, since a redirect would omit the cookie",
  async () => {
    const access = new Access(TOKEN);
    const headers = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" };
    const response = await ask(access, { url: `http://localhost/?token=${TOKEN}`, headers });
    assertEquals([response?.status, response?.headers.get("content-type")], [200, "text/html; charset=utf-8"]);
    assertMatch(await response!.text(), /http-equiv="refresh" content="0; url=\.\/"/);
    assertEquals(await status(access, { headers: { cookie: cookieOf(response!)[0] } }), 0);
    const odd = await ask(access, { url: `http://localhost/'><script>?token=${TOKEN}`, headers });
    assertMatch(await odd!.text(), /content="0; url=\.\/">/);
  },
);

test("Access uses a meta refresh for browsers on plain HTTP, which send no Sec-Fetch headers", async () => {
  const access = new Access(TOKEN);
  const url = `http://10.0.0.5:8000/?token=${TOKEN}`;
  const browser = await ask(access, { url, headers: { accept: "text/html,application/xhtml+xml,*/*;q=0.8" } });
  assertEquals([browser?.status, browser?.headers.get("content-type")], [200, "text/html; charset=utf-8"]);
  assertEquals((await ask(access, { url, headers: { accept: "*/*" } }))?.status, 303);
});

test("Access accepts a URL token with a plus sign, encoded or not", async () => {
  const token = "abc+def/0123456789+=";
  const access = new Access(token);
  assertEquals(await status(access, { url: `http://localhost/?token=${token}` }), 303);
  assertEquals(await status(access, { url: `http://localhost/?token=${encodeURIComponent(token)}` }), 303);
});

test("new Access() throws for a token that is too short, too long or invalid in a header", () => {
  const short = "Cannot use a token of 15 characters: its length must be 16 to 1000";
  assertThrows(() => new Access("x".repeat(15)), RangeError, short);
  assertThrows(() => new Access(""), RangeError);
  assertThrows(() => new Access("x".repeat(1_001)), RangeError);
  for (const bad of [" ", "ü", "\n", "\u0000"]) assertThrows(() => new Access(`${bad}${"x".repeat(16)}`), TypeError);
  assert(new Access("!".repeat(1_000)) instanceof Access);
});
