import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import {
  BindError,
  ConnectError,
  MemoryNetwork,
  MessageRouter,
  RemoteClient,
  RemoteServer,
  type ServerEvent,
} from "../../../remote/mod.ts";
import { checkOptions } from "../../../remote/options.ts";
import { tlsTransport } from "../../../remote/transport/tls.ts";
import { cleanAddress } from "../../../remote/transport/user_input.ts";
import { Authority, type Certificate } from "../../support/certificates.ts";
import { needs } from "../../support/permissions.ts";
import "../../support/dirty_buffers.ts";

needs("net");

const authority = await Authority.create("authority");
const pair = await authority.issue("node");
const local = { hostname: "127.0.0.1", port: 0 };

Deno.test("cleanAddress() trims the host and parses a port given as a string", () => {
  const typed: [string, unknown][] = [["127.0.0.1\n", 7002], [" 127.0.0.1", "7002"], ["\ufeff127.0.0.1 ", " 7002\r\n"]];
  for (const [hostname, port] of typed) {
    assertEquals(cleanAddress({ hostname, port: port as number }, 0), { hostname: "127.0.0.1", port: 7002 });
  }
  for (
    const hostname of ["::1", "[::1]", "::", "fe80::1%eth0", "node-1.internal", "localhost", "m\u00fcnchen.example"]
  ) {
    assertEquals(cleanAddress({ hostname, port: 1 }, 1), { hostname, port: 1 });
  }
});

Deno.test("bind() and connect() reject an invalid host or port and quote it", async () => {
  const wrong: [unknown, unknown, string][] = [
    ["http://127.0.0.1", 1, 'invalid host "http://127.0.0.1": omit "http://"'],
    ["127.0.0.1:7002", 1, 'invalid host "127.0.0.1:7002": omit ":7002"'],
    ["[::1]:7002", 1, 'omit ":7002"'],
    ["127.0.0.1/path", 1, "invalid host"],
    ["a b", 1, 'invalid host "a b"'],
    ["a\u001b[2Jb", 1, 'invalid host "a\\u001b[2Jb"'],
    ["", 1, 'invalid host ""'],
    [undefined, 1, "invalid host undefined"],
    ["127.0.0.1", 70_000, "invalid port 70000"],
    ["127.0.0.1", -1, "invalid port -1"],
    ["127.0.0.1", 1.5, "invalid port 1.5"],
    ["127.0.0.1", NaN, "invalid port NaN"],
    ["127.0.0.1", "seven", 'invalid port "seven"'],
    ["127.0.0.1", "", 'invalid port ""'],
  ];
  for (const [hostname, port, text] of wrong) {
    const address = { hostname, port } as { hostname: string; port: number };
    for (const insecure of [false, true]) {
      await assertRejects(() => RemoteServer.bind(address, { insecure }, new MessageRouter()), BindError, text);
    }
    await assertRejects(() => RemoteClient.connect(address), ConnectError, text);
  }
  await assertRejects(() => RemoteClient.connect(local), ConnectError, "invalid port 0");
});

Deno.test("checkOptions() quotes a numeric string in its error", () => {
  const options = JSON.parse('{ "askTimeout": "5000" }');
  assertThrows(() => checkOptions("connect", options), RangeError, 'askTimeout "5000": it must be a number');
});

/** The ways in which certificates and keys come out of editors, configurations and the environment. */
const SAVED: Record<string, (text: string) => string> = {
  "a byte-order mark": (text) => `\ufeff${text}`,
  "Windows line ends": (text) => text.replaceAll("\n", "\r\n"),
  "blanks around it": (text) => `\n  ${text}\n\n`,
  "no line end": (text) => text.trim(),
  "line ends written as \\\\n": (text) => text.replaceAll("\n", "\\n"),
  "indented lines": (text) => text.replaceAll("\n", "\n    "),
};

for (const [what, save] of Object.entries(SAVED)) {
  Deno.test(`certificates and keys with ${what} work as clean ones`, async () => {
    const saved = { cert: save(pair.cert), key: save(pair.key), ca: save(authority.cert) };
    await using server = await RemoteServer.bind(local, { tls: saved }, new MessageRouter());
    await using client = await RemoteClient.connect(server.address, { tls: saved });
    assert(client.isConnected);
  });
}

Deno.test("bind() and connect() reject a mismatched TLS key or a corrupt PEM file", async () => {
  const other = await authority.issue("other");
  const broken = (text: string) => text.replace(/\n[A-Za-z0-9+/]{40}/, "\n");
  const wrong: [Certificate, string][] = [
    [{ cert: pair.cert, key: other.key }, "key does not match"],
    [{ cert: broken(pair.cert), key: pair.key }, "is malformed"],
    [{ cert: pair.cert, key: broken(pair.key) }, "is malformed"],
    [{ cert: [..."\ufffd", ...pair.cert].join("\0"), key: pair.key }, "save it as UTF-8"],
  ];
  for (const [tls, text] of wrong) {
    await assertRejects(() => RemoteServer.bind(local, { tls }, new MessageRouter()), TypeError, text);
    const client = { tls: { ...tls, ca: authority.cert } };
    await assertRejects(() => RemoteClient.connect("127.0.0.1:1", client), TypeError, text);
  }
});

Deno.test("a TLS server emits a refused event for a client without a certificate", async () => {
  const tls = { ...pair, ca: authority.cert };
  await using server = await RemoteServer.bind(local, { tls }, new MessageRouter());
  const events = server.events.getReader();
  await assertRejects(() => RemoteClient.connect(server.address, { tls: { ca: authority.cert } }), ConnectError);
  const { value } = await events.read() as { value: ServerEvent };
  assertEquals(value.kind, "refused");
  await events.cancel();
});

Deno.test("TLS without `ca` listens only on loopback, unless a key or `insecure` is given", async () => {
  const bind = async (options: object, address = "0.0.0.0:0") => {
    await using server = await RemoteServer.bind(address, options, new MessageRouter());
    return server.address.port > 0;
  };
  const { message } = await assertRejects(() => bind({ tls: pair }), BindError, "with tls alone");
  for (const remedy of ["`tls.ca`", "`key`", "`insecure: true`"]) assertStringIncludes(message, remedy);
  const unchecked = { ...pair, ca: authority.cert, requestCert: false };
  await assertRejects(() => bind({ tls: unchecked }), BindError, "with tls alone");
  assert(await bind({ tls: pair }, "127.0.0.1:0"));
  assert(await bind({ tls: pair, key: "k".repeat(32) }));
  assert(await bind({ tls: { ...pair, ca: authority.cert } }));
  assert(await bind({ tls: pair, insecure: true }));
  // A transport of one's own has its own addresses.
  await (await tlsTransport(pair).listen(local)).close();
});

Deno.test("a custom transport may use an address that is no host name", async () => {
  const address = { hostname: "sockets/app", port: 1 };
  const options = { transport: new MemoryNetwork() };
  await using _server = await RemoteServer.bind(address, options, new MessageRouter());
  await using _client = await RemoteClient.connect(address, options);
});
