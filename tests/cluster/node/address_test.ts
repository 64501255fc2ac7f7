import { assert, assertEquals, assertFalse, assertThrows } from "@std/assert";
import { parseAddress } from "../../../remote/spi.ts";
import { checkReachable, isEveryHost } from "../../../cluster/node/address.ts";
import { formatAddress } from "../../../cluster/node/format_address.ts";

const permissions = "none";

Deno.test({
  name: "parseAddress and formatAddress are each other's inverse, IPv6 in brackets",
  permissions,
  fn() {
    const addresses = {
      "127.0.0.1:7001": { hostname: "127.0.0.1", port: 7001 },
      "node-1.example.org:65535": { hostname: "node-1.example.org", port: 65_535 },
      "[::1]:0": { hostname: "::1", port: 0 },
      "[::ffff:127.0.0.1]:80": { hostname: "::ffff:127.0.0.1", port: 80 },
    };
    for (const [text, address] of Object.entries(addresses)) {
      assertEquals(parseAddress(text), address);
      assertEquals(formatAddress(address), text);
    }
  },
});

Deno.test({
  name: "parseAddress() throws for malformed input and shows the expected format",
  permissions,
  fn() {
    const wrong = [
      "",
      "host",
      "host:",
      ":7001",
      "host:port",
      "host:65536",
      "host:-1",
      "host:1e3",
      "host:123456",
      "::1:7001",
    ];
    const more = ["[::1]", "[::1]7001", "[host]:1", "a b:1", "http://host:1", `${"x".repeat(255)}:1`];
    for (const text of [...wrong, ...more, 7001, null, undefined, { toString: () => "x" }]) {
      assertThrows(() => parseAddress(text as string), TypeError, 'it must be like "127.0.0.1:7001"');
    }
  },
});

Deno.test({
  name: "parseAddress() tolerates surrounding whitespace and names the cause of an invalid address",
  permissions,
  fn() {
    for (const text of ["host:1 ", "\uFEFFhost:1\r\n", "\thost:1", " host:1\n"]) {
      assertEquals(parseAddress(text), { hostname: "host", port: 1 });
      assertEquals(checkReachable(text), "host:1");
    }
    const causes = {
      "": "it is empty",
      "http://host:1": "omit the scheme",
      "tcp://host:1/": "omit the scheme",
      "host:1/path": "omit the path",
      "a:1,b:2": "it looks like a list",
      "a b:1": "it contains whitespace",
      "a\nb:1": '"a\\nb:1": it contains whitespace',
      "host": "it has no port",
      "host:": "it has no port",
      "host:99999": "a port is at most 65535, not 99999",
      "::1:7001": "an IPv6 address needs brackets",
      "fd00::1": "an IPv6 address needs brackets",
    };
    for (const [text, cause] of Object.entries(causes)) assertThrows(() => parseAddress(text), TypeError, cause);
    assertThrows(() => parseAddress(7001 as unknown as string), TypeError, "it is of type number");
  },
});

Deno.test({
  name: "checkReachable() throws for port 0 and wildcard hosts",
  permissions,
  fn() {
    assertEquals(checkReachable("node-1:7001"), "node-1:7001");
    for (const text of ["127.0.0.1:0", "0.0.0.0:7001", "[::]:7001", "host"]) {
      assertThrows(() => checkReachable(text), TypeError);
    }
  },
});

Deno.test({
  name: "isEveryHost() recognizes wildcard listen addresses",
  permissions,
  fn() {
    for (const host of ["0.0.0.0", "::", "[::0]", "0:0:0:0:0:0:0:0", "0"]) assert(isEveryHost(host), host);
    for (const host of ["127.0.0.1", "::1", "[::1]", "host", "10.0.0.0"]) assertFalse(isEveryHost(host), host);
  },
});
