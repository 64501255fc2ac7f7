import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { RemoteClient } from "../../../../remote/mod.ts";
import { tlsTransport } from "../../../../remote/transport/tls.ts";
import { checkRuntime } from "../../../../src/base/platform/requirements.ts";
import { clientFrom } from "../../../../src/store/postgres/client_check.ts";
import { Authority } from "../../../support/certificates.ts";
import { test } from "../../../support/pure.ts";
import { pretendDeno, pretendUserAgent } from "../../../support/pretend.ts";

const REFUSAL = "Upgrade to Deno 2.9.10 or later";

test("checkRuntime() throws only on a server runtime that cannot run Cinema", () => {
  for (const agent of ["Deno/1.46.3", "Deno/2.8.3", "Node.js/22", "Node.js/25", "Bun/1.4.9"]) {
    using _ = pretendUserAgent(agent);
    assertThrows(checkRuntime, Error, "it needs Deno 2.9.10, Node.js 26 or Bun 1.5");
  }
  for (const agent of ["Deno/2.9.6", "Deno/2.10.0", "Node.js/26", "Bun/1.5.0", "Bun/1.10.0", "Cloudflare-Workers"]) {
    using _ = pretendUserAgent(agent);
    checkRuntime();
  }
});

test("TLS throws on Deno before 2.9.10 wherever it would verify a certificate", async () => {
  const { cert: ca } = await Authority.create("root");
  for (const version of ["2.9.10", "2.10.1", "3.0.0"]) {
    using _ = pretendDeno(version);
    tlsTransport({ ca });
  }
  using _ = pretendDeno("2.9.9");
  assertThrows(() => tlsTransport({ ca }), Error, REFUSAL);
  await assertRejects(() => RemoteClient.connect("127.0.0.1:1", { tls: {} }), Error, REFUSAL);
});

test("a PostgreSQL client is refused on Deno before 2.9.10 only if it verifies its server", () => {
  using _ = pretendDeno("2.9.6");
  const isRefused = (options: object) => {
    try {
      clientFrom({ options, query() {}, totalCount: 0, on() {}, off() {} } as never);
      return false;
    } catch (error) {
      return `${error}`.includes(REFUSAL);
    }
  };
  const verifying = [{ ssl: { ca: "" } }, { ssl: true }, { ssl: "true" }, { ssl: "verify-full" }];
  const others = [
    {},
    { ssl: null },
    { ssl: false },
    { ssl: "prefer" },
    { ssl: "require" },
    { ssl: { rejectUnauthorized: false } },
  ];
  assertEquals([...verifying, ...others].filter(isRefused), verifying);
});
