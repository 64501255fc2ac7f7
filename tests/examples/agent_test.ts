import { assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";

needs("read");

Deno.test("the manual's agent snippets match the source of examples/agent", async () => {
  const read = async (path: string) =>
    (await Deno.readTextFile(new URL(`../../examples/${path}`, import.meta.url))).replace(/\s+/g, " ");
  const sources = await Promise.all(["agent/answers.ts", "agent/ask_model.ts", "agent/page.ts"].map(read));
  for (const [, code] of (await read("guide/web/agent_with_tools.md")).matchAll(/```ts ignore(.*?)```/g)) {
    assertStringIncludes(sources.join(), code!);
  }
});
