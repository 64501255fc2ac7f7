// Runs the alert rules of examples/service in promtool, on the series that a real observer exports.
//
//     deno task test:slow alerts

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { observer } from "../../../src/observer/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { BAD_DAYS, DAY_MINUTES, MENDED_AT, scrapeDay } from "./bad_days.ts";
import { get } from "../../support/observer.ts";

/** The values of series, a minute apart, in the notation of promtool. Alerts are read after `MINUTES`. */
type Values = Record<string, string>;
const MINUTES = 70;

const always = (value: number) => `${value}x${MINUTES}`;
const lately = (value: number, minutes = 3) => `0x${MINUTES - minutes} ${value}x${minutes}`;
const ended = (cause: string) => `cinema_ended_workflows_total{kind="job",cause="${cause}"}`;
const MEMBERS = 'cinema_cluster_members{status="up"}';

/** The scenarios: the series that differ from a healthy process, and the only alert that must fire. */
const DAYS: [Values, string?][] = [
  [{}],
  [{ [ended("done")]: lately(9), [ended("cancelled")]: lately(9) }],
  [{ cinema_durable_stuck_shards: lately(1, 45) }],
  [{ 'cinema_durable_troubles_total{event="step-failed"}': lately(1) }],
  [{ cinema_durable_blocked_stores: lately(1, 1) }],
  [{ 'up{zone="other"}': always(0) }],
  [{ up: "1x60 0x10" }, "NoProcessUp"],
  [{ up: "1x60 stale" }, "NoProcessUp"],
  [{ 'cinema_durable_troubles_total{event="changes-lost"}': lately(1) }, "ChangesLost"],
  [{ 'cinema_durable_troubles_total{event="not-stored"}': `0+1x${MINUTES}` }, "CommitsKeepFailing"],
  [{ cinema_durable_blocked_stores: lately(1, 5) }, "StoreBlocked"],
  [{ [ended("failed")]: lately(1) }, "JobsFailed"],
  [{ [ended("timeout")]: lately(1) }, "JobsFailed"],
  [{ cinema_aborted_steps_total: lately(1) }, "StepsAborted"],
  [{ cinema_durable_refused_calls_total: lately(1) }, "CallsRefused"],
  [{ cinema_durable_waiting_turns: always(2_000) }, "StoreBehind"],
  [{ 'cinema_backlog_workflows{kind="job"}': always(2_000) }, "Backlog"],
  [{ 'cinema_queue_oldest_age_seconds{kind="job"}': lately(1_000) }, "QueueBehind"],
  [{ 'cinema_held_workflows{kind="job"}': always(1) }, "WorkflowsHeld"],
  [{ cinema_event_loop_lag_max_seconds: always(0.2) }, "EventLoopBusy"],
  [{ cinema_event_loop_lag_max_seconds: lately(6) }, "EventLoopBlocked"],
  [{ cinema_durable_stuck_shards: always(1) }, "ShardStuck"],
  [{ [MEMBERS]: always(1) }, "ReplicaMissing"],
];

/** The series of a replica that has run one job, as if it were one of three. */
async function healthyValues(): Promise<Values> {
  const text = await new Simulation({ seed: 1 }).start("a", async (process) => {
    const system = new ActorSystem(process);
    const node = new ClusterNode("a", process.addr, process);
    await node.join([process.addr]);
    const entities = await Entities.open(system, { store: process.reach(new MemoryStore({ shards: 1 })), node });
    const Jobs = workflow<void, void>("job");
    entities.host(Jobs, () => Promise.resolve(), { queue: { limit: 1 } });
    await entities.at(Jobs, "a").start();
    await entities.at(Jobs, "a").result();
    using page = observer(system, { cluster: node, history: false });
    return await (await get(page, "/metrics")).text();
  });
  const samples = text.matchAll(/^(cinema_\S+) (\S+)$/gm);
  return Object.fromEntries(samples.map(([, series, value]) => [series, always(series === MEMBERS ? 3 : +value!)]));
}

/** Builds a promtool test. `firing` lists exactly which alerts must fire at the given minutes. */
function promtoolTest(values: Values, firing: readonly (readonly [minute: number, alerts: string[]])[]): object {
  const withJob = (series: string) =>
    series.includes("{") ? series.replace("{", '{job="wallets",') : `${series}{job="wallets"}`;
  return {
    interval: "1m",
    input_series: Object.entries(values).map(([series, values]) => ({ series: withJob(series), values })),
    promql_expr_test: firing.map(([minute, alerts]) => ({
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
    })),
  };
}

async function assertPromtoolPasses(rules: string, tests: object[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cwd = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  await Deno.writeTextFile(`${cwd}/rules.yml`, rules);
  await Deno.writeTextFile(`${cwd}/tests.yml`, JSON.stringify({ rule_files: ["rules.yml"], tests }));
  const { success } = await new Deno.Command("promtool", { args: ["test", "rules", "tests.yml"], cwd }).spawn().status;
  assert(success, "promtool has printed the differences");
}

const rules = await Deno.readTextFile(new URL("../../../examples/service/alerts.yaml", import.meta.url));

Deno.test("each alert rule has annotations", () => {
  const annotations = / +annotations:\n +summary: .+\n +description: .+\n/g;
  assertEquals(rules.match(annotations)!.length, rules.match(/alert: /g)!.length);
});

Deno.test("each alert fires in its own failure scenario and in no other", async () => {
  const tested = [...DAYS.flatMap(([, alert]) => alert ?? []), ...Object.values(BAD_DAYS).flatMap((day) => day.alerts)];
  assertEquals(new Set(tested), new Set(rules.match(/(?<=alert: )\w+/g)));
  const healthy = await healthyValues();
  const used = DAYS.flatMap(([values]) => Object.keys(values));
  assertEquals(used.filter((series) => series.startsWith("cinema_") && !(series in healthy)), []);
  const tests = DAYS.map(([values, alert]) =>
    promtoolTest({ up: always(1), ...healthy, ...values }, [[MINUTES, alert ? [alert] : []]])
  );
  await assertPromtoolPasses(rules, tests);
});

for (const [name, day] of Object.entries(BAD_DAYS)) {
  Deno.test(`${name}: ${day.alerts.join() || "nothing"} fires from the 30th minute until the repair`, async () => {
    const scrapes = await scrapeDay(day);
    const values: Values = { up: `1x${DAY_MINUTES}` };
    for (const series of new Set(scrapes.flatMap((scrape) => [...scrape.keys()]))) {
      values[series] = scrapes.map((scrape) => scrape.get(series) ?? "stale").join(" ");
    }
    const from = day.alerts.length === 0 ? 0 : 30;
    const firing = Array.from({ length: MENDED_AT - from + 1 }, (_, n) => [from + n, day.alerts] as const);
    await assertPromtoolPasses(rules, [promtoolTest(values, [...firing, [DAY_MINUTES, []]])]);
  });
}
