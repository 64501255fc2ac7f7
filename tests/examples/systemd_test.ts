// The manual's unit for systemd restarts a service until Cinema holds the workflow that kills it, in virtual time.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { readText } from "../../.tools/lint/source_tree.ts";
import { CrashingService, Imports } from "../src/durable/crashes/crashing_service.ts";
import { needs } from "../support/permissions.ts";
import { edited } from "./edited.ts";

needs("read");

/** A process that lives this long has left the crash loop. */
const CALM_MS = 120_000;

async function readUnit(): Promise<string> {
  return /^```ini\n([^]*?)^```/m.exec(await readText("examples/guide/production/deploy.md"))![1]!;
}

/** A number in a section of a unit. systemd ignores a setting that is in the wrong section. */
function settingOf(unit: string, section: string, name: string): number | undefined {
  const lines = unit.split(/^\[/m).find((text) => text.startsWith(`${section}]`))!.split("\n");
  const value = lines.find((line) => line.startsWith(`${name}=`))?.split("=")[1];
  return value === undefined ? undefined : Number(value);
}

/** Restarts a service whose step kills it, with the rate limit and the defaults of systemd. */
async function supervise(unit: string): Promise<{ starts: number; end: string }> {
  const intervalMs = (settingOf(unit, "Unit", "StartLimitIntervalSec") ?? 10) * 1_000;
  const burst = settingOf(unit, "Unit", "StartLimitBurst") ?? 5;
  using service = new CrashingService();
  service.downtimeMs = (settingOf(unit, "Service", "RestartSec") ?? 0.1) * 1_000;
  const startedAt: number[] = [];
  while (service.running.length === 0) {
    const recent = startedAt.filter((at) => service.now + service.downtimeMs - at < intervalMs);
    if (recent.length >= burst) return { starts: startedAt.length, end: "given up" };
    await service.restart();
    startedAt.push(service.now);
    if (startedAt.length === 1) await service.run(service.upload("step", "bad.csv"));
    for (let ms = 0; ms < CALM_MS && service.running.length > 0; ms += 100) await service.advance(100);
  }
  const { kind } = await service.run(service.entities.at(Imports, "bad.csv").status());
  return { starts: startedAt.length, end: kind };
}

Deno.test("the systemd unit restarts a service until its crashing step is held, at the eighth start", async () => {
  assertEquals(await supervise(await readUnit()), { starts: 8, end: "held" });
});

Deno.test("the systemd unit stops the service before PostgreSQL, and after the longest taught shutdown", async () => {
  const unit = await readUnit();
  const [, seconds] = /This process exits within (\d+) s/.exec(
    await readText("examples/guide/production/operation.md"),
  )!;
  assertMatch(unit, /^After=.*\bpostgresql\.service/m);
  assert(settingOf(unit, "Service", "TimeoutStopSec")! > Number(seconds));
});

Deno.test("without StartLimitIntervalSec=0, systemd gives up before the crashing step is held", async () => {
  const unit = edited(await readUnit(), { "StartLimitIntervalSec=0\n": "" });
  assertEquals(await supervise(unit), { starts: 5, end: "given up" });
});
