import { cycles } from "./cycles/checker.ts";
import { durableActors } from "./durable_actors/checker.ts";
import { ends } from "./ends/checker.ts";
import { local } from "./local/checker.ts";
import { members } from "./members/checker.ts";
import { messages } from "./messages/checker.ts";
import { pages } from "./pages/checker.ts";
import { queues } from "./queues/checker.ts";
import { repairs } from "./repairs/checker.ts";
import { resends } from "./resends/checker.ts";
import type { Checker } from "./runner/checker.ts";
import { schedules } from "./schedules/checker.ts";
import { workflows } from "./workflows/checker.ts";

/** All checkers. The gate, the slow suite and the table of guarantees find them here. */
export const CHECKERS: readonly Checker[] = [
  local,
  messages,
  cycles,
  resends,
  ends,
  members,
  durableActors,
  workflows,
  repairs,
  queues,
  schedules,
  pages,
];
