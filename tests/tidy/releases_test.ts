import { assertEquals } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { LATEST_RELEASE, RELEASES } from "../support/releases.ts";

needs("read");

const read = (name: string): Promise<string> => Deno.readTextFile(new URL(`../../.github/${name}`, import.meta.url));

Deno.test("the upgrade guide has a section for each release that the suites know, and names the latest", async () => {
  const guide = await read("UPGRADING.md") + await read("upgrading/older_commits.md");
  const sections = Array.from(guide.matchAll(/^## From `(\w+)`$/gm), ([, commit]) => commit);
  assertEquals(sections, [...RELEASES]);
  assertEquals(/latest\s+release\s+is\s+`(\w+)`/.exec(guide)?.[1], LATEST_RELEASE);
});
