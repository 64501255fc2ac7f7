import { assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";

needs("read");

Deno.test("the snippets of the README of examples/agent match its source", async () => {
  const read = async (path: string) =>
    (await Deno.readTextFile(new URL(`../../examples/${path}`, import.meta.url))).replace(/\s+/g, " ");
  const sources = await Promise.all(["agent/answers.ts", "agent/ask_model.ts", "agent/page.ts"].map(read));
  for (const [, code] of (await read("agent/README.md")).matchAll(/```ts ignore(.*?)```/g)) {
    assertStringIncludes(sources.join(), code!);
  }
});
