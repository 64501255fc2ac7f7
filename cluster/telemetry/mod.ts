/**
 * OpenTelemetry traces and metrics for actors. An ask is a span, and its handler is a child span, even in another
 * process. Anything that the handler sends, fetches or measures is nested under the handler's span.
 *
 * Telemetry is not loaded, and costs nothing, unless this module is imported.
 *
 * ```ts
 * import { Actor, ActorSystem, type Message } from "@cinema/cinema";
 * import { startTelemetry } from "@cinema/cinema/telemetry";
 * import { assertEquals } from "@std/assert";
 *
 * interface Greet extends Message<string> {
 *   type: "greet";
 * }
 * class Greeter extends Actor<Greet> {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * using _telemetry = startTelemetry(); // call this first: objects created earlier are not instrumented
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * assertEquals(await greeter.send({ type: "greet" }), "Hello!"); // the spans "ask greet" and "handle greet"
 * ```
 *
 * With `OTEL_DENO=true`, Deno exports the data to `OTEL_EXPORTER_OTLP_ENDPOINT`. Any other OpenTelemetry SDK also works
 * if it is registered before {@linkcode startTelemetry} is called.
 *
 * @module
 */
export { startTelemetry, type Telemetry, type TelemetryOptions } from "./telemetry.ts";
