// Just below each limit that bounds memory a process with a heap of 256 MB lives, and beyond it comes a refusal.
//
//     deno task test:slow small-heap

import { assertMatch } from "@std/assert";
import { inFolder } from "../engines.ts";

const DONE = /^done$/;
const TOO_MANY = /^held: its code asks for \d+ steps and waits at once/;
const TOO_MANY_WAITS = /^held: .*more than 10000 times/;
const TOO_LONG = /the limit is 16777216/;

/** For each load, its sizes and what must come of them. Where others wait or are dropped, there is no refusal. */
const EXPECTED: Record<string, [size: number, outcome: RegExp][]> = {
  "steps at once": [[155_000, DONE], [157_000, TOO_MANY], [2_000_000, TOO_MANY]],
  "steps in async functions": [[155_000, DONE], [157_000, TOO_MANY]],
  "steps that fail": [[155_000, DONE], [157_000, TOO_MANY]],
  "steps that fail with different errors": [[155_000, DONE]],
  "steps in async functions that fail": [[155_000, DONE], [157_000, TOO_MANY]],
  "steps in async functions that fail with long errors": [[155_000, DONE]],
  "steps in async functions that fail, with a stored back-off": [[155_000, DONE]],
  "steps that fail, with a stored back-off": [[155_000, DONE]],
  "steps that are cancelled": [[155_000, /^undone: No$/]],
  "steps that are retried by hand": [[155_000, DONE]],
  "items of a map, ten at a time": [[100_000, DONE]],
  "items of a map at once": [[50_000, DONE], [1_000_000, /^held: .*more than 50000 functions/]],
  "items of a map that are cancelled": [[50_000, /^undone: No$/]],
  "children at once": [[113_000, DONE], [117_000, TOO_MANY], [1_000_000, TOO_MANY]],
  "starts at once": [[112_000, DONE], [117_000, TOO_MANY]],
  "tells at once": [[95_000, DONE], [102_000, TOO_MANY]],
  "tells to different actors": [[95_000, DONE], [102_000, TOO_MANY]],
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

/** The loads that run in a strict kind too. */
const ALSO_STRICT = [
  "steps in async functions",
  "steps that fail",
  "steps in async functions that fail",
  "steps in async functions that fail with long errors",
  "children at once",
  "tells to different actors",
];

for (const [name, sizes] of Object.entries(EXPECTED)) {
  for (const [size, outcome] of sizes) {
    check(name, size, outcome);
    if (ALSO_STRICT.includes(name)) check(name, size, outcome, "strict");
  }
}

function check(name: string, size: number, outcome: RegExp, ...mode: "strict"[]) {
  const claim = outcome === DONE ? "are handled" : "end as they should";
  Deno.test(`${[name, ...mode].join(", ")}: ${size} ${claim} in 256 MB`, () =>
    inFolder(async (folder) => {
      const flags = ["--no-check", "-RW", "--allow-net=127.0.0.1", "--v8-flags=--max-old-space-size=256"];
      const args = ["run", ...flags, `${import.meta.dirname}/process.ts`, folder, name, `${size}`, ...mode];
      const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
      const [printed = "", logged = ""] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
      assertMatch(printed, outcome, `${printed}\n${logged.slice(0, 1_000)}`);
    }));
}
