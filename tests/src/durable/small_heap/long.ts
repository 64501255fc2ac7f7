// Checks that a process with a 256 MB heap survives just below each memory limit, and gets an error above it.
//
//     deno task test:slow small-heap

import { assertMatch } from "@std/assert";
import { inFolder } from "../../../support/folder.ts";

const DONE = /^done$/;
const TOO_MANY = /^held: its code asks for \d+ steps and waits at once/;
const TOO_MANY_WAITS = /^held: .*more than 10000 times/;
const TOO_LONG = /the limit is 16777216/;

/** The sizes and expected outcomes of each workload. Limits that apply backpressure or evict have no error case. */
const EXPECTED: Record<string, [size: number, outcome: RegExp][]> = {
  "steps at once": [[155_000, DONE], [157_000, TOO_MANY], [2_000_000, TOO_MANY]],
  "steps that fail": [[40_000, DONE]],
  "steps that are cancelled": [[100_000, /^undone: No$/]],
  "items of a map at once": [[50_000, DONE], [1_000_000, /^held: .*more than 50000 functions/]],
  "children at once": [[30_000, DONE], [117_000, TOO_MANY]],
  "tells at once": [[30_000, DONE], [102_000, TOO_MANY]],
  "large tells at once": [[15, DONE], [17, TOO_MANY], [1_000, TOO_MANY]],
  "sleeps at once": [[10_000, DONE], [10_001, TOO_MANY_WAITS], [1_000_000, TOO_MANY_WAITS]],
  "receives at once": [[10_000, DONE], [10_001, TOO_MANY_WAITS], [1_000_000, TOO_MANY_WAITS]],
  "the result of a step": [[1_048_000, DONE], [1_048_576, /^held: .*the limit is 1048576/]],
  "sends of a step": [[1_000, DONE], [1_001, /^held: .*1000/]],
  "unread messages": [[1_000, DONE], [1_001, /^Rejection: .*1000/]],
  "timers of an actor": [[10_000, DONE], [10_001, /the limit is 10000/]],
  "events of a turn": [[1_000, DONE], [1_001, /1000/]],
  "rows written": [[100_000, DONE], [100_001, /100000/]],
  "large rows written": [[32, DONE], [33, /33554432/]],
  "large rows read": [[32, DONE], [33, /33554432/], [150, /33554432/]],
  "cached rows": [[200, DONE]],
  "turns that wait for the store": [[300, DONE]],
  "failing tells": [[30_000, DONE]],
  "followed events": [[1_000, DONE]],
  "a state of one text": [[16_777_000, DONE], [16_777_216, TOO_LONG]],
  "a state of records": [[399_000, DONE], [410_000, TOO_LONG]],
  "a message and its reply": [[16_777_000, DONE], [16_777_216, TOO_LONG]],
  "actors in memory": [[70_000, DONE]],
  "runs of a backfill": [[1_000, DONE], [1_001, /more than 1000 runs/]],
  "different schedules": [[2_500, DONE]],
  "frames": [[16_777_000, DONE], [16_777_216, TOO_LONG]],
  "senders that wait": [[10_000, DONE], [10_500, /^MailboxFullError/]],
};

for (const [name, sizes] of Object.entries(EXPECTED)) {
  for (const [size, outcome] of sizes) check(name, { size, outcome, heapMb: 256 });
}
// The largest load of all, in the heap that a runtime has by default.
check("steps that fail with long errors", { size: 155_000, outcome: DONE });

function check(name: string, { size, outcome, heapMb }: { size: number; outcome: RegExp; heapMb?: number }) {
  const claim = outcome === DONE ? "are handled" : "end as they should";
  Deno.test(`${name}: ${size} ${claim} in ${heapMb ? `${heapMb} MB` : "the default heap"}`, () =>
    inFolder(async (folder) => {
      const flags = ["--no-check", "-RW", "--allow-net=127.0.0.1"];
      if (heapMb !== undefined) flags.push(`--v8-flags=--max-old-space-size=${heapMb}`);
      const args = ["run", ...flags, `${import.meta.dirname}/process.ts`, folder, name, `${size}`];
      const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
      const [printed = "", logged = ""] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
      assertMatch(printed, outcome, `${printed}\n${logged.slice(0, 1_000)}`);
    }));
}
