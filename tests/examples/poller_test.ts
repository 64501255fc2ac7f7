// The manual's recipe for a durable poller, in virtual time.

import { assertEquals } from "@std/assert";
import { snippetsOf } from "../../.tools/gate/snippets.ts";
import { ActorSystem, ask, Rejection } from "../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../src/durable/mod.ts";
import { ManualClock } from "../../src/testing/mod.ts";
import { needs } from "../support/permissions.ts";

needs("read");

Deno.test("the poller of the manual goes on after a Rejection and a target that hangs, until it is ended", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const answers = [503, "hangs", 200, 200];
  const given = {
    ...{ ask, Rejection, DurableMethodActor, entity, entities },
    Math: { random: () => 0 },
    AbortSignal: { timeout: (ms: number) => ({ ms }) },
    fetch(_url: string, { signal }: { signal: { ms: number } }) {
      const status = answers.shift();
      if (typeof status === "number") return new Response(null, { status });
      return new Promise((_, reject) => clock.schedule(signal.ms, () => reject(new Error("Timed out"))));
    },
  };
  const text = await Deno.readTextFile(new URL("../../examples/guide/recipes/durable_actors.md", import.meta.url));
  const { code } = snippetsOf({ path: "recipes/durable_actors.md", text }).find(({ code }) =>
    code.includes("class Monitor")
  )!;
  const body = code.replaceAll(/^(import|await using) .*$/gm, "");
  const module = `export default async ({ ${Object.keys(given)} }) => {${body}; return entities.at(Monitors, "shop")}`;
  const monitor = await (await import(`data:application/typescript,${encodeURIComponent(module)}`)).default(given);
  for (const status of ["down: Status 503", "down: Timed out", "up"]) {
    await clock.advance(60_000);
    assertEquals(await monitor.send({ type: "status" }), status);
  }
  await monitor.send({ type: "end" });
  await clock.advance(600_000);
  assertEquals(answers.length, 1);
});
