/**
 * What a message costs with telemetry. Deno configures its exporter at startup, so each setup has a process of its own.
 *
 * @module
 */

await using collector = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
  await request.arrayBuffer();
  return new Response();
});

/** The environment of a process that exports its metrics, and the given share of its traces. */
function exporting(share: number): Record<string, string> {
  return {
    OTEL_DENO: "true",
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${collector.addr.port}`,
    OTEL_TRACES_SAMPLER: "parentbased_traceidratio",
    OTEL_TRACES_SAMPLER_ARG: `${share}`,
  };
}

async function measure(flags: string[], env: Record<string, string> = { OTEL_DENO: "false" }): Promise<unknown> {
  const args = ["run", "--quiet", import.meta.resolve("./messages.ts"), ...flags];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, env, stderr: "inherit" }).output();
  if (!success) throw new Error("Cannot measure telemetry: its process has failed");
  return JSON.parse(new TextDecoder().decode(stdout));
}

console.table({
  "floor: off": await measure([]),
  "on, without an SDK": await measure(["--metrics", "--spans"]),
  "OTEL_DENO=true, metrics alone": await measure(["--metrics"], exporting(0)),
  "OTEL_DENO=true, 1 % of traces": await measure(["--metrics", "--spans"], exporting(0.01)),
  "OTEL_DENO=true, every trace": await measure(["--metrics", "--spans"], exporting(1)),
});
