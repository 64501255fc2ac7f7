import { assert, assertEquals, assertThrows } from "@std/assert";
import { translate } from "../../../../src/entities/replica/database_url.ts";

const BASE = "postgres://u:secret@db.example:5432/shop";

function read(url: string, env = {}): Record<string, string | undefined> {
  const { url: translated, schema } = translate(url, env);
  const [base, query] = translated.split("?");
  return { base, schema, ...Object.fromEntries(new URLSearchParams(query)) };
}

Deno.test("providers' database URL parameters become client options", { permissions: "none" }, () => {
  const cases = {
    "": { sslmode: "prefer" },
    "?sslmode=require&channel_binding=require": { "sslmode": "require", "channel_binding": "require" },
    "?sslmode=require&options=endpoint%3Dep-1": { sslmode: "require", options: "endpoint=ep-1" },
    "?sslmode=require&supa=base-pooler.x&pgbouncer=true": { sslmode: "require", prepare: "false" },
    "?schema=public&connection_limit=5&pool_timeout=0": { sslmode: "prefer", max: "5" },
    "?schema=staging&sslaccept=strict": { sslmode: "verify-full", schema: "staging" },
    "?sslcert=ca.pem": { sslmode: "require", sslrootcert: "ca.pem" },
    "?sslcert=me.pem&sslkey=me.key": { sslmode: "require", sslcert: "me.pem", sslkey: "me.key" },
    "?sslmode=verify-full&sslrootcert=global-bundle.pem": { sslmode: "verify-full", sslrootcert: "global-bundle.pem" },
    "?sslmode=verify-ca&sslcert=me.pem&sslkey=me.key": { sslmode: "verify-full", sslcert: "me.pem", sslkey: "me.key" },
    "?sslmode=no-verify": { sslmode: "require" },
    "?ssl=true": { sslmode: "verify-full" },
    "?sslmode=disable&target_session_attrs=any&gssencmode=disable\n": { sslmode: "disable" },
  };
  for (const [query, expected] of Object.entries(cases)) {
    assertEquals(read(BASE + query), { base: BASE, schema: "cinema", "connect_timeout": "10", ...expected }, query);
  }
  assertEquals(read(BASE, { PGSSLMODE: "verify-full" })["sslmode"], "verify-full");
  for (const base of ["postgresql://u:p@ss#@[::1]:1,b:2/d", "postgres:///shop", "postgres://%2Frun%2Fpostgresql"]) {
    assertEquals(read(base)["base"], base);
  }
});

Deno.test("an ambiguous database URL is refused without showing its password", { permissions: "none" }, () => {
  const cases = {
    "postgres://u:secret/x@db.example/shop": "%2F",
    "postgres://u:12/secret@db.example/shop": "%2F",
    "postgres://u:12?secret@db.example/shop": "%3F",
    [`${BASE}?sslmode=required`]: "sslmode must be",
    [`${BASE}?connection_limit=many`]: "connection_limit",
    [`${BASE}?sslidentity=me.p12`]: "PEM",
    [`${BASE}?gssencmode=require`]: "gssencmode",
  };
  for (const [url, text] of Object.entries(cases)) {
    assert(!assertThrows(() => translate(url, {}), TypeError, text).message.includes("secret"));
  }
});
