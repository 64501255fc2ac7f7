import { assertEquals } from "@std/assert";
import { SLOW_TESTS } from "../../.tools/tasks/slow_tests.ts";
import { needs } from "../support/permissions.ts";

needs("read");

const read = (name: string) => Deno.readTextFile(new URL(`../../.github/workflows/${name}`, import.meta.url));

/** The job of `long` runs all tests of these suites. */
const PARTS_OF_LONG = ["exhaustion", "kills", "membership"];

/** These suites compare the working tree with its commit, so they would check nothing in CI. */
const FOR_UNCOMMITTED_CHANGES = ["stores"];

Deno.test("every slow suite has a job in ci.yml or weekly.yml, unless it is a part of long", async () => {
  const jobs = await read("ci.yml") + await read("weekly.yml") + await read("../../.ci/run");
  const suites = new Set(jobs.match(/(?<=test:slow )[\w-]+/g));
  assertEquals([...suites, ...PARTS_OF_LONG, ...FOR_UNCOMMITTED_CHANGES].sort(), Object.keys(SLOW_TESTS).sort());
});
