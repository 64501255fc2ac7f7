/**
 * What the observer costs in a system of a million idle actors.
 *
 * @module
 */

import { Actor, ActorSystem, type Context } from "@cinema/cinema";
import { observer } from "@cinema/cinema/observer";
import { ManualClock } from "@cinema/cinema/testing";
import { Counter } from "../actors/counter.ts";
import { medianMs } from "./timing.ts";

const PARENTS = 1_000;
const CHILDREN = 999;

class Parent extends Actor<never> {
  override started(ctx: Context<never>): void {
    for (let n = 0; n < CHILDREN; n++) ctx.spawnChild(() => new Counter());
  }
}

const clock = new ManualClock();
await using system = new ActorSystem({ clock });
for (let n = 0; n < PARENTS; n++) system.spawn(() => new Parent());
await clock.advance(0);

const rows: Record<string, { ms: number }> = {};
async function measureSecond(name: string, request?: () => Promise<void>): Promise<void> {
  const ms = await medianMs(async () => {
    await clock.advance(1_000);
    await request?.();
  });
  rows[name] = { ms: Number(ms.toPrecision(2)) };
}

await measureSecond("floor: no observer");
// In virtual time no value seems expensive, so the observer caches none of them.
const token = crypto.randomUUID();
const headers = { authorization: `Bearer ${token}` };
await using page = observer(system, { clock, token });
async function read(path: string): Promise<void> {
  const response = await page(new Request(`http://localhost${path}`, { headers }));
  const text = await response.text();
  if (!response.ok) throw new Error(`Cannot read ${path}: ${text}`);
}
await measureSecond("no viewer");
await measureSecond("one request for the state", () => read("/state"));
await measureSecond("one request for /metrics", () => read("/metrics"));
console.table(rows);
