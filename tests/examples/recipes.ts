/**
 * Runs the code blocks of the manual in virtual time.
 *
 * @module
 */

import { assert } from "@std/assert";
import * as core from "../../mod.ts";
import * as durable from "../../src/durable/mod.ts";
import { ManualClock } from "../../src/testing/spi.ts";
import { recordLog } from "../support/recorded_log.ts";
import { edited } from "./edited.ts";

/** A value that a code block defines. */
// deno-lint-ignore no-explicit-any -- The block is compiled at run time, so its types are unknown here.
export type Untyped = any;

/** What a test of a recipe gets. */
export interface RecipeContext {
  readonly clock: ManualClock;
  readonly system: core.ActorSystem;
  readonly entities: durable.Entities;
  /** Runs code with the library, the test's `entities` and `scope` in place of its imports, and returns `result`. */
  run(code: string, result: string, scope?: object): Promise<Untyped>;
}

/** Returns the first code block of a page that contains `text`, up to the text `end` if that is given. */
export async function blockOf(page: string, text: string, end?: string): Promise<string> {
  const markdown = await Deno.readTextFile(new URL(`../../examples/guide/${page}.md`, import.meta.url));
  const code = markdown.matchAll(/^```ts.*\n([^]*?)^```/gm).find(([block]) => block.includes(text))?.[1];
  assert(code !== undefined, `${page}.md has no code block with "${text}"`);
  return end === undefined ? code : code.split(end)[0]!;
}

/** Like `blockOf`, for a file of `examples/`. */
export async function exampleOf(name: string, end?: string): Promise<string> {
  const code = await Deno.readTextFile(new URL(`../../examples/${name}.ts`, import.meta.url));
  return end === undefined ? code : code.split(end)[0]!;
}

/** Like `blockOf`, for a program that creates a system. It leaves that line out, so that the test's system is used. */
export async function programOf(page: string, text: string, end?: string): Promise<string> {
  return edited(await blockOf(page, text, end), { "const system = new ActorSystem();": "" });
}

/** Registers a test that has entities in memory, and a silent log. */
export function recipeTest(name: string, act: (context: RecipeContext) => Promise<void>): void {
  Deno.test(name, async () => {
    using _log = recordLog();
    const clock = new ManualClock();
    await using system = new core.ActorSystem({ clock });
    await using entities = await durable.Entities.open(system, { store: new durable.MemoryStore({ forgets: false }) });
    async function run(code: string, result: string, scope: object = {}): Promise<Untyped> {
      const names = { ...core, ...durable, clock, system, entities, ...scope };
      const body = code.replaceAll(/^(?:(?:import|declare function|await using|const clock) .*$|export )/gm, "");
      const module = `export default async ({ ${Object.keys(names)} }) => { {${body}\nreturn ${result}; } }`;
      return await (await import(`data:application/typescript,${encodeURIComponent(module)}`)).default(names);
    }
    await act({ clock, system, entities, run });
  });
}
