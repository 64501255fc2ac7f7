// The log of shards that cannot open, because a host does not answer.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ask, AskTimeoutError, tell } from "@cinema/cinema";
import { type Fleet, type HostOptions, Lists, type Member, testWithoutStore } from "./fleet.ts";

/** Starts the node "web", and the node "host", which cannot reach a former host. */
async function startCutOff(fleet: Fleet, options: HostOptions = {}): Promise<Record<"web" | "host", Member>> {
  const web = await fleet.start("web");
  const hidden = await fleet.start("hidden", options);
  await fleet.sim.advance(1_000);
  await fleet.sim.run(hidden.entities.close());
  fleet.sim.partition(["hidden"], ["host"]);
  return { web, host: await fleet.start("host", options) };
}

testWithoutStore("a shard that cannot open is logged while a singleton waits for it", async (fleet) => {
  await startCutOff(fleet, { always: ["a"] });
  await fleet.sim.advance(11_000);
  assertStringIncludes(fleet.logged("shard-stuck"), "an answer of the node hidden");
});

for (const sender of ["web", "host"] as const) {
  testWithoutStore(`a shard that cannot open is logged only once a tell of ${sender} waits for it`, async (fleet) => {
    const { entities } = (await startCutOff(fleet))[sender];
    await fleet.sim.advance(11_000);
    assertEquals(fleet.logged("shard-stuck"), "");
    tell(entities.at(Lists, "a")).read();
    await fleet.sim.advance(11_000);
    assertStringIncludes(fleet.logged("shard-stuck"), "an answer of the node hidden");
  });

  testWithoutStore(`a shard that cannot open is not logged after the ask of ${sender} has timed out`, async (fleet) => {
    const { entities } = (await startCutOff(fleet))[sender];
    await fleet.sim.run(
      assertRejects(() => ask(entities.at(Lists, "a")).read({}, { timeout: 1_500 }), AskTimeoutError),
    );
    await fleet.sim.advance(20_000);
    assertEquals(fleet.logged("shard-stuck"), "");
  });
}
