// Each public method that changes stored data is played by a checker, unless this file names the test that covers it.
// `histories_test.ts` fails if the gate's histories do not reach a method in a checker's `calls`.

import { Caller, Entities, workflow } from "@cinema/cinema/durable";
import { assertEquals } from "@std/assert";
import { readText } from "../../../.tools/lint/source_tree.ts";
import { needs } from "../../support/permissions.ts";
import { CHECKERS } from "./checkers.ts";

needs("read");

/** The methods that change nothing in the store. A method that is not listed here counts as one that does. */
const READING: Readonly<Record<string, readonly string[]>> = {
  Entities: [
    "at",
    "count",
    "follow",
    "held",
    "keys",
    "list",
    "locate",
    "projections",
    "publish",
    "queue",
    "running",
    "schedule",
    "schedules",
    "subscribe",
    "troubles",
  ],
  WorkflowRef: ["history", "output", "result", "status"],
  Schedule: ["status"],
  Caller: ["close", "count", "export", "history", "list", "result", "status"],
};

/** The methods that no checker plays, each with the test that covers it instead. */
const UNPLAYED: Readonly<Record<string, string>> = {
  // A caller needs a real PostgreSQL server, which has no virtual time.
  "Caller.start": "tests/postgres/inbox_test.ts",
  "Caller.tell": "tests/postgres/inbox_test.ts",
  "Caller.cancel": "tests/postgres/inbox_test.ts",
  // These need an actor or a projection that is stuck or out of use, which the laws of the checkers forbid.
  "Entities.inspect": "tests/src/durable/repair/repair_test.ts",
  "Entities.retireProjection": "tests/src/durable/projection/projection_test.ts",
};

/** The names of an object's methods, including inherited ones. It calls no getter. */
function methodsOf(object: object): string[] {
  if (object === Object.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, { value }]) => typeof value === "function" && name !== "constructor")
    .map(([name]) => name);
  return [...new Set([...own, ...methodsOf(Object.getPrototypeOf(object))])];
}

async function publicMethods(): Promise<string[]> {
  await using entities = await Entities.open();
  const kind = workflow("job", () => Promise.resolve());
  entities.host(kind);
  const objects = {
    Entities: entities,
    WorkflowRef: entities.at(kind, "key"),
    Schedule: entities.schedule(kind, "name"),
    Caller: Caller.prototype,
  };
  return Object.entries(objects).flatMap(([type, object]) => methodsOf(object).map((name) => `${type}.${name}`));
}

const classes = [
  Object.entries(READING).flatMap(([type, names]) => names.map((name) => `${type}.${name}`)),
  [...new Set(CHECKERS.flatMap(({ calls = [] }) => calls))],
  Object.keys(UNPLAYED),
];

Deno.test("each public method only reads, is played by a checker, or is a listed exception", async () => {
  assertEquals(
    classes.flat().sort(),
    (await publicMethods()).sort(),
    "List each method once: in the calls of a checker that plays it, or in READING or UNPLAYED of this file",
  );
});

Deno.test("each method that no checker plays is called by the test that is named for it", async () => {
  const missing: string[] = [];
  for (const [method, path] of Object.entries(UNPLAYED)) {
    if (!(await readText(path)).includes(`.${method.split(".")[1]}(`)) missing.push(`${path}: ${method}`);
  }
  assertEquals(missing, []);
});
