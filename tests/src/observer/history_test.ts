import { assertEquals } from "@std/assert";
import type { HistorySample } from "../../../src/observer/mod.ts";
import { get, observe } from "../../support/observer.ts";
import { needs } from "../../support/permissions.ts";
import { runProgram } from "../../support/program.ts";
import { act, boom, Stage } from "../../support/scripted.ts";

needs("run");

Deno.test("the observer's history has the last two minutes on the first request, and ends with the system", async () => {
  const stage = new Stage();
  using page = observe(stage.system, { clock: stage.clock, history: true });
  const addr = await stage.spawn("a");
  await stage.clock.advance(130_000);
  for (let n = 0; n < 7; n++) await addr.send(act(() => n));
  await stage.clock.advance(1_000);
  addr.trySend(act(boom));
  await stage.clock.advance(1_000);
  await stage.system.shutdown();
  await stage.clock.runUntilIdle();
  const samples: HistorySample[] = await (await get(page, "/history")).json();
  assertEquals(samples.length, 120);
  assertEquals(samples.slice(-3, -1).map(({ handledPerSecond }) => handledPerSecond), [0, 7]);
  assertEquals(samples.slice(-2).map(({ actors, failures }) => [actors, failures]), [[1, 0], [0, 1]]);
});

Deno.test("an observer sets no timer on the clock of a test, unless it is asked for a history", async () => {
  await using stage = new Stage();
  using _page = observe(stage.system, { clock: stage.clock });
  await stage.clock.runUntilIdle();
  assertEquals(stage.clock.now(), 0);
});

Deno.test("an observer that is never disposed of keeps no process alive", async () => {
  const program = `import { ActorSystem } from "${import.meta.resolve("../../../mod.ts")}";
    import { observer } from "${import.meta.resolve("../../../src/observer/mod.ts")}";
    observer(new ActorSystem());`;
  const result = await runProgram("--allow-read", `data:text/javascript,${encodeURIComponent(program)}`);
  assertEquals(result, { code: 0, stdout: "", stderr: "" });
});
