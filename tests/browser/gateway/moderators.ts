/**
 * The moderator of the web demo, on two replicas.
 * @module
 */

import { assertEquals } from "@std/assert";
import type { Browser, Page } from "playwright-core";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { UNREPORTED_TAB_MS } from "../../../src/durable/presence/limits.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { Fleet } from "./fleet.ts";

/** Ada stays through a reload, a kill and a deployment, and then closes her tab. */
export async function moderateThroughFaults(browser: Browser): Promise<string> {
  await using database = await PostgresServer.start();
  await using fleet = new Fleet(database.url);
  for (const id of ["a", "b"]) await fleet.start(id);
  const shows = (tab: Page, hasText: string) => tab.locator("#moderator", { hasText }).waitFor();
  const open = async (name: string) => {
    const tab = await browser.newPage();
    await tab.goto(`${fleet.origin}/?name=${name}`);
    await shows(tab, "Ada");
    return tab;
  };
  const moderators = () =>
    database.value("select json_agg(text::json->'user' order by seq) from cinema.event where name = 'appointed'");
  const ada = await open("Ada");
  await using bob = await open("Bob");
  await ada.reload();
  await shows(ada, "Ada");

  const shard = `room/${shardOf("lobby", await database.value("select shards from cinema.store") as number)}`;
  const owner = await database.value(`select owner from cinema.shard where shard = '${shard}'`) as string;
  await fleet.kill(owner);
  await fleet.start("c");
  for (const id of [owner === "a" ? "b" : "a", "c"]) {
    await fleet.shutDown(id);
    await fleet.start(`${id}2`);
  }
  await bob.waitForTimeout(UNREPORTED_TAB_MS + 5_000);
  assertEquals(await moderators(), ["Ada"]);

  await ada.close();
  const closedAt = performance.now();
  await shows(bob, "Bob");
  const tookMs = Math.round(performance.now() - closedAt);
  assertEquals(await moderators(), ["Ada", "Bob"]);
  return `The moderator was replaced ${tookMs} ms after closing the tab.`;
}
