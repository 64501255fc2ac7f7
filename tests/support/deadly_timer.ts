// Restarts a real process that a stored timer keeps killing.

import { assertEquals, assertMatch, fail } from "@std/assert";
import { runProgram } from "./program.ts";

const PROGRAM = new URL("deadly_timer_process.ts", import.meta.url).href;

/** The fifth process postpones the timer. A slow machine may need one of the longer waits after that. */
const LIVES_MAX = 8;

/** Asserts that the other work finishes, that the log names the timer, and that the timer is not lost. */
export async function outliveDeadlyTimer(place: string, afterKill?: () => Promise<unknown>): Promise<void> {
  for (let life = 0; life < LIVES_MAX; life++) {
    const { code, stdout, stderr } = await runProgram("--allow-all", PROGRAM, place, life === 0 ? "first" : "again");
    if (code === 0) {
      assertMatch(stderr, /"render" to \/preview\/broken\.pdf has outlasted \d crashes/);
      return assertEquals(JSON.parse(stdout), { order: "shipped", renders: 1 });
    }
    await afterKill?.();
  }
  fail(`None of ${LIVES_MAX} processes has lived long enough to ship the order`);
}
