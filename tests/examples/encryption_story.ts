/**
 * Takes a payout of examples/encryption through kills, a missing key and a rotation, and searches for its plaintext.
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Program } from "../support/program.ts";

const PROGRAM = "tests/examples/encryption_program.ts";
const ROUTES = ["workflows.json?kind=payout", "workflow.json?kind=payout&key=readable-key", "export.jsonl"];
const OVERVIEWS = ["troubles.json", "state", "history", "metrics"];

/** `readStore` returns everything in the database, without using Cinema. */
export async function assertPayoutStaysEncrypted(store: string, readStore: () => Promise<string>): Promise<void> {
  const [first, second] = [randomBytes(32).toString("hex"), randomBytes(32).toString("hex")];
  const stages = [
    { stage: "start", keys: { first }, outcome: "paying", logged: "first:" },
    { stage: "hold", keys: { second }, outcome: "held", logged: 'the keyring lacks the key "first"' },
    { stage: "finish", keys: { first, second }, outcome: "paid under the second key", logged: "" },
  ];
  for (const { stage, keys, outcome, logged } of stages) {
    await using program = new Program("--allow-all", PROGRAM, store, stage, JSON.stringify(keys));
    const url = new URL(await program.until("http://"));
    assertEquals(await program.until("Outcome"), `Outcome: ${outcome}`);
    const headers = { authorization: `Bearer ${url.searchParams.get("token")}` };
    const texts: Record<string, string> = {};
    for (const route of [...ROUTES, ...OVERVIEWS]) {
      const response = await fetch(new URL(route, url), { headers });
      texts[route] = await response.text();
      assert(response.ok, texts[route]);
    }
    program.signal("SIGKILL");
    texts["log"] = (await program.ended()).stderr;
    texts["store"] = await readStore();

    assertStringIncludes(texts["log"], logged);
    // The search would find data that is not encrypted.
    for (const place of [...ROUTES, "store"]) assertStringIncludes(texts[place]!, "readable-key");
    assertStringIncludes(texts["store"], "cents");
    assertEquals(Object.keys(texts).filter((place) => texts[place]!.includes("SECRET")), []);
  }
}
