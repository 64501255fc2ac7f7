// Many restarts beside a bystander, whose asks must not have to wait for the event loop.

import { setImmediate } from "node:timers";
import { type Context, SupervisorStrategy } from "../../mod.ts";
import { act, boom, type Do } from "../support/scripted.ts";
import { fail, IDLE_STREAMS, newSystem, type Row, Runner, turns } from "./stage.ts";

const PING = act(() => {});

// The `yield` of the system's clock adds empty turns by the wall clock, which would make the count vary.
const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

async function play(kind: string, stream: string): Promise<string> {
  await using system = newSystem(turn);
  let isBroken = false;
  const start = (ctx: Context<Do>) => {
    IDLE_STREAMS[stream]!(ctx);
    if (isBroken) boom();
  };
  const bystander = system.spawn(() => new Runner());
  const strategy = SupervisorStrategy.restart(1e9, 1);
  const length = kind === "3 for ever" ? 3 : 1_000;
  const workers = Array.from({ length }, () => system.spawn(() => new Runner(start), { strategy }));
  await Promise.all(workers.map((addr) => addr.send(PING)));
  await turns(10);

  let [count, isOver] = [0, false];
  const counting = (async () => {
    for (; !isOver; count++) await turn();
  })();
  isBroken = kind === "3 for ever";
  if (kind !== "1,000 in turn") workers.forEach(fail);
  for (let at = 0; at < (isBroken ? 20 : 200); at++) {
    if (kind === "1,000 in turn") workers.slice(5 * at, 5 * at + 5).forEach(fail);
    await bystander.send(PING);
  }
  const outcome = `${count} turns`;
  [isOver, isBroken] = [true, false];
  await counting;
  return outcome;
}

export const STORMS: Map<string, Row> = new Map();
for (const kind of ["1,000 at once", "1,000 in turn", "3 for ever"]) {
  for (const stream of Object.keys(IDLE_STREAMS)) {
    STORMS.set(`${kind} / ${stream}`, async () => [await play(kind, stream)]);
  }
}
