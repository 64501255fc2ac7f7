// The scenes of `race`, `map` and `shield` end rightly on each store, and wherever the process is killed.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, SqliteStore, type Store } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { killEverywhere } from "../../../support/audited.ts";
import { inFolder } from "../../../support/folder.ts";
import { isLong, shortened } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { DAY, play, type Scene, SCENES, type World } from "./branch_scenes.ts";

needs("read", "write");

const effectsIn = (world: World) => [...world.values()].join(", ");

async function check(store: Store, clock: ManualClock, scene: Scene, name: string): Promise<void> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  const world = new Map();
  const played = play(entities, scene, world);
  await clock.advance(3 * DAY);
  assertEquals([name, effectsIn(world), await played], [name, scene.effects, scene.result]);
}

for (const [name, scene] of Object.entries(SCENES)) {
  test(name, async () => {
    await check(new MemoryStore({ forgets: false }), new ManualClock(), scene, name);
    let world: World;
    await killEverywhere(
      {
        before: () => world = new Map(),
        run: async (entities) => assertEquals(await play(entities, scene, world), scene.result),
        after: () => assertEquals(effectsIn(world), scene.effects),
      },
      { maxPoints: isLong ? Infinity : shortened(4) },
    );
  });
}

Deno.test("the race(), map() and shield() scenarios have the same outcomes on SQLite", () =>
  inFolder(async (folder) => {
    for (const [index, [name, scene]] of Object.entries(SCENES).entries()) {
      if (!isLong && index % 5 !== 0) continue;
      await using store = await SqliteStore.open(`${folder}/${index}.db`, { durability: "crash" });
      await check(store, new ManualClock(), scene, name);
    }
  }));
