/**
 * Prints the µs of a tell and of an ask as JSON, for `telemetry.ts`. `--metrics` and `--spans` turn telemetry on.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { startTelemetry } from "@cinema/cinema/telemetry";
import { Counter } from "../actors/counter.ts";
import { medianMs } from "./timing.ts";

const MESSAGES = 5_000;

const metrics = Deno.args.includes("--metrics");
const spans = Deno.args.includes("--spans");
using _telemetry = metrics || spans ? startTelemetry({ metrics, spans }) : undefined;
await using system = new ActorSystem();
const counter = system.spawn(() => new Counter());

const tellsMs = await medianMs(async () => {
  for (let n = 0; n < MESSAGES; n++) await counter.doSend({ type: "tick", n });
  await counter.send({ type: "count" });
});
const asksMs = await medianMs(async () => {
  for (let n = 0; n < MESSAGES; n++) await counter.send({ type: "count" });
});
const microseconds = (ms: number): number => Number((1_000 * ms / MESSAGES).toPrecision(2));
console.log(JSON.stringify({ "tell, µs": microseconds(tellsMs), "ask, µs": microseconds(asksMs) }));
