// Telemetry with real OpenTelemetry SDKs. Each installer and each order gives a project other copies of the API.

import { assertEquals } from "@std/assert";
import { BUN, NODE, Project } from "./project.ts";

/** The packages of each SDK. SDK 2 accepts no API after 1.9, and SDK 3 none before 1.10. */
const SDKS = {
  "SDK 2": "@opentelemetry/sdk-node@0.223.3 @opentelemetry/sdk-metrics@2.12.2",
  "SDK 3": "@opentelemetry/sdk-node@0.303.0 @opentelemetry/sdk-metrics@3.2.0",
};

const INSTALLERS = {
  npm: { runtime: NODE, add: "npm install" },
  pnpm: { runtime: NODE, add: "npx --yes pnpm@12.32.0 add --ignore-scripts" },
  Bun: { runtime: BUN, add: "bun add" },
};

/** Prints what has reached the exporters after one ask. With the argument `late`, the SDK starts after telemetry. */
const PROGRAM = `import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
import { startTelemetry } from "@cinema/cinema/telemetry";
import { NodeSDK } from "@opentelemetry/sdk-node";
import { PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";

const seen = { spans: [], handled: 0 };
const done = async () => {};
const collect = (take) => ({ export: (data, end) => (take(data), end({ code: 0 })), forceFlush: done, shutdown: done });
const exporter = collect(({ scopeMetrics }) => {
  const metrics = scopeMetrics.flatMap((scope) => scope.metrics);
  seen.handled = metrics.find(({ descriptor }) => descriptor.name === "cinema.handler.duration").dataPoints[0].value.count;
});
const sdk = new NodeSDK({
  autoDetectResources: false,
  traceExporter: collect((spans) => seen.spans.push(...spans)),
  metricReaders: [new PeriodicExportingMetricReader({ exporter })],
  logRecordProcessors: [],
});

class Greeter extends MethodActor {
  greet() {}
}
const isLate = process.argv[2] === "late";
if (!isLate) sdk.start();
startTelemetry();
const system = new ActorSystem();
if (isLate) sdk.start();
await ask(system.spawn(() => new Greeter())).greet();
await system.shutdown();
await sdk.shutdown();

const nameOf = (parent) => seen.spans.find((span) => span.spanContext().spanId === parent?.spanId)?.name ?? null;
const parents = Object.fromEntries(seen.spans.map((span) => [span.name, nameOf(span.parentSpanContext)]));
console.log(JSON.stringify({ parents, handled: seen.handled }));
`;

const PARENTS = { "ask greet": null, "handle greet": "ask greet" };

/** Installs `cinema.tgz` and each SDK with each installer, in both orders, and runs a traced ask. */
export async function testTelemetry(t: Deno.TestContext): Promise<void> {
  for (const [installer, { runtime, add }] of Object.entries(INSTALLERS)) {
    for (const [sdk, packages] of Object.entries(SDKS)) {
      const orders = { before: [packages, "../cinema.tgz"], after: ["../cinema.tgz", packages] };
      for (const [order, [first, second]] of Object.entries(orders)) {
        await t.step(`${installer} installs ${sdk} ${order} Cinema`, async () => {
          const project = await Project.create(runtime, { "package.json": '{ "type": "module" }', "main.js": PROGRAM });
          await project.sh(`${add} ${first}\n${add} ${second}`);
          assertEquals(JSON.parse(await project.run("main.js")), { parents: PARENTS, handled: 1 });
          // Only spans reach an SDK that starts late, because the API has no such forwarding for metrics.
          assertEquals(JSON.parse(await project.run("main.js late")).parents, PARENTS);
        });
      }
    }
  }
}
